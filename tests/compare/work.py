"""Runs workloads.cpp with both libraries in turns, and compares rates, failures and requests."""

import json
import math
import os
import subprocess
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import combinations
from pathlib import Path

from builds import ENVIRONMENT, HERE, TODAY, Programs, Release, note, output
from findings import Finding, reason_for

WORKLOADS = ["gets", "backlog", "puts", "creates", "updates", "load", "watches"]
# These pairs would only run more of the same.
ALIKE = [("gets", "backlog"), *combinations(["puts", "creates", "updates"], 2)]
# Runs of the same library mostly differ by less than this factor, and small counts by no more than SLACK.
TOLERANCE = 1.25
SLACK = 2
# A difference is reported only if so many pairs of runs in a row show it.
ROUNDS = 4
# A busy machine causes a few unconfirmed writes in any library, so ROUNDS pairs can show more failures by chance. If
# today's runs have fewer than FEW_FAILURES together, the sums of FURTHER_ROUNDS new pairs decide.
FEW_FAILURES = 100
FURTHER_ROUNDS = 20
# Those sums must differ by so many standard deviations of independent failures. Failures come in bursts, so that
# three would be too few.
DEVIATIONS = 4
# Scenarios that run at the same time. Each has its own server, and a real one reserves 1 GiB of disk space.
SERVERS = 5

Counts = Counter[str]
# The counts of one run of "old" and one of "new".
Pair = dict[str, Counts]


@dataclass(frozen=True)
class Scenario:
    workloads: tuple[str, ...]
    distant: bool

    def __str__(self) -> str:
        return " and ".join(self.workloads) + (" at a distance" if self.distant else " on loopback")

    @property
    def computes(self) -> bool:
        """Whether the processors limit it, so that it must run alone. The others wait for commits or for the network."""
        if "load" in self.workloads:
            return "backlog" not in self.workloads
        return not self.distant and "gets" in self.workloads

    @property
    def seconds(self) -> int:
        return 6 if self.distant else 3


def scenarios() -> list[Scenario]:
    """The backlog consists of gets too, and makes others wait only at a distance."""
    mixes = [mix for size in (2, 1) for mix in combinations(WORKLOADS, size) if mix not in ALIKE]
    return [Scenario(mix, distant) for distant in (True, False) for mix in mixes if distant or "backlog" not in mix]


def worse(old: Counts, new: Counts) -> set[str]:
    """The names of the counts that are worse."""
    completed = [name for name in +old if name not in ("failures", "requests")]
    names = {name for name in completed if old[name] > new[name] * TOLERANCE + SLACK}
    if new["failures"] > old["failures"] * TOLERANCE + min(old["failures"], SLACK):
        names.add("failures")
    # A client that completes more may send more.
    gain = max([1.0, *(new[name] / old[name] for name in completed)])
    if new["requests"] > old["requests"] * gain * TOLERANCE + SLACK:
        names.add("requests")
    return names


def has_more_failures(old: int, new: int) -> bool:
    """Whether a sum of failures exceeds that of the release by more than the tolerance, and by more than chance explains."""
    return new > old * TOLERANCE and new - old > DEVIATIONS * math.sqrt(old + new)


def counts_of(pairs: list[Pair], side: str, name: str) -> list[int]:
    return [pair[side][name] for pair in pairs]


def confirmed(scenario: Scenario, measure: Callable[[str], Counts]) -> list[Finding]:
    """Measures "old" and "new", each of them first in turns, as long as some count has been worse every time."""
    def measure_pair(number: int) -> Pair:
        return {side: measure(side) for side in (("new", "old") if number % 2 else ("old", "new"))}

    def finding(name: str, pairs: list[Pair]) -> Finding:
        detail = f"{counts_of(pairs, 'new', name)} in {scenario.seconds} s, was {counts_of(pairs, 'old', name)}"
        return Finding("work", f"{scenario}: {name}", detail)

    first: list[Pair] = []
    for number in range(ROUNDS):
        first.append(measure_pair(number))
        always_worse = set.intersection(*(worse(pair["old"], pair["new"]) for pair in first))
        found = {name: finding(name, first) for name in sorted(always_worse)}
        if all(reason_for(each) for each in found.values()):
            return list(found.values())

    if "failures" in found and sum(counts_of(first, "new", "failures")) < FEW_FAILURES:
        # The first pairs do not count again: they have led here only because they were bad.
        further = [measure_pair(number) for number in range(FURTHER_ROUNDS)]
        if has_more_failures(sum(counts_of(further, "old", "failures")), sum(counts_of(further, "new", "failures"))):
            found["failures"] = finding("failures", further)
        else:
            del found["failures"]
    return list(found.values())


def build(release: Release) -> dict[str, Path]:
    TODAY.command()
    release.command()
    old = Programs(release.folder / "work", release, ["libuv"], [])
    new = Programs(release.folder.parent / "work", TODAY, ["libuv"], [])
    programs = {"old": old.add("workloads", [HERE / "workloads.cpp"], "-lnorikv"),
                "new": new.add("workloads", [HERE / "workloads.cpp"], "-lnorikv"),
                "host": new.add("host", [HERE / "host.cpp"], "-lnorikv-testing -lnorikv")}
    old.make()
    new.make()
    return programs


def run(scenario: Scenario, programs: dict[str, Path], release: Release) -> list[Finding]:
    with subprocess.Popen([programs["host"]], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as host:
        assert host.stdout
        addresses = host.stdout.readline().split()
        if not addresses:
            raise subprocess.CalledProcessError(host.wait(), host.args)
        near, far = addresses
        direct, url = f"norikv://{near}?shards=4", f"norikv://{far if scenario.distant else near}"
        if transport := ENVIRONMENT.get("NORIKV_TEST_TRANSPORT"):
            url += f"?transport={transport}"
        output(programs["old"], direct)

        def measure(side: str) -> Counts:
            counts = subprocess.check_output([programs[side], direct, url, str(scenario.seconds), *scenario.workloads], text=True, timeout=120)
            with release.log("work").open("a") as log:
                log.write(f"{scenario}, {side}: {counts}")
            return Counter(json.loads(counts))

        try:
            return confirmed(scenario, measure)
        except subprocess.SubprocessError as error:
            return [Finding("work", f"{scenario}: the program crashes or hangs", str(error))]


def compare(release: Release) -> list[Finding]:
    programs = build(release)
    release.log("work").write_text("")
    note(f"work: {len(scenarios())} scenarios on the {'real server' if os.environ.get('NORIKV_SERVER') else 'test cluster'}")
    with ThreadPoolExecutor(SERVERS) as pool:
        waiting = [pool.submit(run, scenario, programs, release) for scenario in scenarios() if not scenario.computes]
    results = [result.result() for result in waiting] + [run(scenario, programs, release) for scenario in scenarios() if scenario.computes]
    return [finding for result in results for finding in result]

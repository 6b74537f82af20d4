"""Three programs read and write six keys of the real server, and Porcupine checks their history (checker/).

NORIKV_TEST_HISTORIES repeats each case. A history with an anomaly is kept in the build folder.
"""

import functools
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections import Counter
from pathlib import Path

from programs import BUILD, PATIENCE, TRANSPORT, Case, client, environment, main, real_server

FOLDER = BUILD / "tests" / "real"
HISTORIES = int(os.environ.get("NORIKV_TEST_HISTORIES", "1"))
SECONDS, KEYS = 12, 6
MIXED = ("put", "put", "remove", "update", "update", "conditional")
ANOMALIES = ("unexplained", "undecided", "one_version", "later_commit")


@functools.cache
def checker() -> Path:
    if shutil.which("go") is None:
        raise unittest.SkipTest("Porcupine needs Go 1.27 or later, and there is no command go")
    source, program = Path(__file__).parent / "checker", FOLDER / f"checker-{TRANSPORT}"
    fetched = subprocess.run(["go", "mod", "download"], cwd=source, capture_output=True, text=True, check=False)
    if fetched.returncode != 0:
        raise unittest.SkipTest(f"Go can't download Porcupine: {fetched.stderr.strip()[-300:]}")
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program.resolve()], cwd=source, check=True)
    return program


def check(history: str) -> Counter[str]:
    return Counter(json.loads(subprocess.check_output([checker()], input=history, text=True)))


def anomalies(counts: Counter[str]) -> dict[str, int]:
    return {name: counts[name] for name in ANOMALIES if counts[name]}


def pause_at_random(processes: list[int], seconds: float) -> None:
    """A pause lasts for a part of a commit, or for several commits.

    None is between 50 and 200 ms. That is the known limit of a delayed acknowledgement (docs/write-safety.md#rare), after which a write
    can be applied twice. A history can't tell that from a fault of the client.
    """
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(random.uniform(0.2, 0.8))
        process = random.choice(processes)
        os.kill(process, signal.SIGSTOP)
        try:
            time.sleep(random.choice([random.uniform(0.01, 0.04), random.uniform(0.21, 1)]))
        finally:
            os.kill(process, signal.SIGCONT)


class Recording:
    """One run of recorder.cpp."""

    def __init__(self, *arguments: object) -> None:
        self.output = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen([FOLDER / "recorder", *map(str, arguments)], stdout=self.output, stderr=subprocess.PIPE,
                                        text=True, env=environment())

    def finish(self, counts: Counter[str]) -> str:
        with self.output, self.process:
            try:
                _, errors = self.process.communicate(timeout=SECONDS + PATIENCE)
            finally:
                self.process.kill()
            assert self.process.returncode == 0, errors
            counts["repeated"] += int(errors.split()[-1])
            self.output.seek(0)
            return self.output.read()


class Histories(Case):
    def setUp(self) -> None:
        checker()
        self.server = self.use(real_server())
        with client(self.server, seconds=30) as first:  # two programs that open a shard at once can lose data
            for key in range(32):
                self.expect(first.call("get", key), "ok")

    def record(self, styles: list[str], writers: int, pauses: bool = False) -> tuple[str, Counter[str]]:
        """Each program has one of the styles, which recorder.cpp lists."""
        url = f"norikv://{self.server.address}?transport={TRANSPORT}&key_prefix={os.urandom(4).hex()}"
        if "ordered" in styles:
            url += f"&shards={self.server.shards}"
        counts: Counter[str] = Counter()
        history = Recording("first", url, "default", 0, KEYS, 0, "put").finish(counts)
        programs = [Recording(name, url, style, SECONDS, KEYS, writers, *MIXED) for name, style in zip("abc", styles)]
        if pauses:
            pause_at_random([self.server.pid, *(program.process.pid for program in programs)], SECONDS - 2)
        history += "".join([program.finish(counts) for program in programs])
        history += Recording("last", url, "default", 0, KEYS, 0, "get").finish(counts)
        counts.update(check(history))
        print(f"\n{dict(sorted(counts.items()))}", file=sys.stderr)
        return history, counts

    def expect_linearizable(self, styles: list[str], writers: int, pauses: bool = False) -> Counter[str]:
        total: Counter[str] = Counter()
        for number in range(HISTORIES):
            history, counts = self.record(styles, writers, pauses)
            if anomalies(counts):
                kept = FOLDER / f"history-{TRANSPORT}-{self._testMethodName}-{number}.jsonl"
                kept.write_text(history)
                print(f"{anomalies(counts)}: see {kept}", file=sys.stderr)
            total += counts
        if HISTORIES > 1:
            print(f"all {HISTORIES}: {dict(sorted(total.items()))}", file=sys.stderr)
        self.assertEqual(total["unexplained"] + total["undecided"], 0)
        self.assertGreater(total["get ok"], 200)
        self.assertGreater(total["put ok"] + total["remove ok"], 10)
        self.assertGreater(total["swap ok"], 5)
        # Only a program that stalls meets the known limits. Measured with slow loops: 1 in 1,500 conditional writes.
        stalls = pauses or "slow" in styles
        self.assertLessEqual(total["one_version"] + total["later_commit"], 2 + total["swap ok"] // 100 if stalls else 0)
        return total

    def expect_repetitions(self, total: Counter[str]) -> None:
        """Nearby, a replaced write is sent again, and so hardly ever fails."""
        self.assertGreater(total["repeated"], 0)
        self.assertLessEqual(total["put unknown"] + total["remove unknown"], 3 + (total["put ok"] + total["remove ok"]) // 100)

    def expect_late_read_backs(self, total: Counter[str]) -> None:
        """Without such failures, the history would lack the races that it is meant to check."""
        self.assertGreater(total["put unknown"] + total["remove unknown"], 0)

    def test_ordered(self) -> None:
        """puts, removes, updates and conditional puts with ordered writes are linearizable"""
        self.expect_repetitions(self.expect_linearizable(["ordered"] * 3, writers=2))

    def test_default(self) -> None:
        """so are those of clients with default options, which pipeline and combine them"""
        self.expect_repetitions(self.expect_linearizable(["default"] * 3, writers=4))

    def test_ordered_with_pauses(self) -> None:
        """with ordered writes, also while the server and the programs are paused at random"""
        self.expect_linearizable(["ordered"] * 3, writers=2, pauses=True)

    def test_default_with_pauses(self) -> None:
        """with default options, also while the server and the programs are paused at random"""
        self.expect_linearizable(["default"] * 3, writers=4, pauses=True)

    def test_distant(self) -> None:
        """also at a round trip of 100 ms, where every read-back is late"""
        self.expect_late_read_backs(self.expect_linearizable(["distant"] * 3, writers=4))

    def test_slow_loop(self) -> None:
        """also on loops that are busy for up to 250 ms at a time"""
        self.expect_late_read_backs(self.expect_linearizable(["slow"] * 3, writers=4))

    def test_unequal_programs(self) -> None:
        """also if a nearby program competes with a distant and a slow one"""
        self.expect_late_read_backs(self.expect_linearizable(["default", "distant", "slow"], writers=4))

    def test_control(self) -> None:
        """without confirmation there are anomalies that no known limit explains"""
        _, counts = self.record(["unconfirmed"] * 3, writers=4)
        self.assertGreater(counts["unexplained"], 0)


class Checker(unittest.TestCase):
    def anomalies_of(self, *operations: str) -> dict[str, int]:
        """An operation is `PROGRAM KIND SEEN>VALUE CALL RETURN [VERDICT]`, in milliseconds. The key begins as 0.

        `SEEN>VALUE>PREVIOUS` is an update whose last round began 150 ms before its end. The verdict `restored` is an unknown
        outcome with the cause `concurrent_write`.
        """
        lines = []
        for operation in ("first put >0 -2 -1", *operations):
            program, kind, values, call, end, *more = operation.split()
            seen, value, *previous = values.split(">")
            decided = int(end) - 150 if previous else int(call)
            verdict = more[0] if more else "ok"
            lines.append(json.dumps({"program": program, "kind": kind, "key": "key", "seen": seen, "value": value,
                                     "call": int(call) * 10**6, "decided": decided * 10**6, "return": int(end) * 10**6,
                                     "previous": "".join(previous), "mayRestore": verdict == "restored",
                                     "verdict": "unknown" if verdict == "restored" else verdict}))
        return anomalies(check("\n".join(lines)))

    def test_verdicts(self) -> None:
        """a successful write must show, an unknown one may show at any later time, and a failed one must not"""
        self.assertEqual(self.anomalies_of("a put >1 0 150", "b get 0> 200 201"), {"unexplained": 1})
        self.assertEqual(self.anomalies_of("a put >1 0 150 unknown", "b get 0> 200 201", "b get 1> 300 301"), {})
        self.assertEqual(self.anomalies_of("a put >1 0 150 failed", "b get 1> 200 201"), {"unexplained": 1})

    def test_undone(self) -> None:
        """a put or remove that an update of its commit undoes must not have succeeded"""
        for write in ("a put >1 0 150", "a remove > 0 150"):
            rest = ("b swap 0>2 20 170", "c get 2> 400 401")
            self.assertEqual(self.anomalies_of(write, *rest), {"unexplained": 1})
            self.assertEqual(self.anomalies_of(write + " unknown", *rest), {})

    def test_overwrite(self) -> None:
        """a conditional write may overwrite a value that it has not seen only if it does not succeed"""
        rest = ("a put >1 0 150", "c get 1> 160 161", "c get 2> 400 401")
        self.assertEqual(self.anomalies_of("b swap 0>2 100 300 unknown", *rest), {})
        self.assertEqual(self.anomalies_of("b swap 0>2 100 300", *rest), {"later_commit": 1})

    def test_corrected_update(self) -> None:
        """the value of an update's previous round may show only between the value that it has overwritten and its correction"""
        self.assertEqual(self.anomalies_of("a put >1 0 150", "b swap 1>3>2 100 450", "c get 2> 310 311", "c get 3> 500 501"), {})
        applied_twice = ("b swap 1>3>2 0 600", "a swap 2>1 160 300", "c get 3> 700 701")
        self.assertNotEqual(self.anomalies_of(*applied_twice), {})

    def test_restored_value(self) -> None:
        """a value may come back only after a put that has overlapped with its write, and has reported an overwrite"""
        reads = ("c get 2> 310 311", "c get 1> 500 501")
        self.assertEqual(self.anomalies_of("a put >1 0 150", "b swap 0>2 100 450 restored", *reads), {})
        self.assertEqual(self.anomalies_of("a put >1 0 150", "b swap 0>2 100 450 unknown", *reads), {"unexplained": 1})
        self.assertEqual(self.anomalies_of("a put >1 0 150", "b swap 0>2 200 450 restored", *reads), {"unexplained": 1})

    def test_comparison(self) -> None:
        """an outdated comparison is a known limit only beside a write of another program"""
        self.assertEqual(self.anomalies_of("a swap 0>1 0 150", "b swap 0>2 100 300", "c get 2> 400 401"), {"one_version": 1})
        self.assertEqual(self.anomalies_of("a put >1 0 150", "b swap 0>2 100 300", "c get 2> 400 401"), {"later_commit": 1})
        self.assertEqual(self.anomalies_of("a swap 0>1 0 150", "a swap 0>2 100 300"), {"unexplained": 1})
        self.assertEqual(self.anomalies_of("a swap 0>1 0 150", "b swap 0>2 200 300"), {"unexplained": 1})


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""YCSB's workloads on the real server, whose program NORIKV_SERVER names: clients from a URL beside `ClientOptions{}`.

Each transport gets a new server with 4 shards. Exits with 1 if an operation fails in the loop or in one of YCSB's workloads.
"""

import argparse
import contextlib
import json
import os
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from harness import number, run

PARTS = ["loop", "A", "B", "D", "F", "counter"]
PATIENCE = 120  # seconds beyond the planned time of a program


@dataclass
class Figures:
    """What ycsb.cpp prints."""
    succeeded: int
    unknown: int
    measured: int
    seconds: float
    read_p99_us: float
    write_p50_us: float
    write_p99_us: float
    errors: dict[str, int]


def errors_of(programs: list[Figures]) -> Counter[str]:
    return sum((Counter(program.errors) for program in programs), Counter())


def in_words(errors: Counter[str]) -> str:
    return ", ".join(f"{count:,} {name}" for name, count in errors.most_common()) or "none"


@contextlib.contextmanager
def real_server(program: Path) -> Iterator[str]:
    """Its address."""
    with subprocess.Popen([program, "serve"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as host:
        assert host.stdout
        words = host.stdout.readline().split()
        if not words:
            raise RuntimeError("the server did not start")
        yield words[0]


class Run:
    """The measurements on one server."""

    def __init__(self, options: argparse.Namespace, transport: str, address: str) -> None:
        self.options = options
        url = f"norikv://{address}?transport={transport}"
        self.urls = {"url": f"{url}&{options.parameters}", "plain": url}
        self.failed = False

    def call(self, client: str, *words: object) -> Figures:
        output, _ = run([self.options.build / "ycsb", self.urls[client], client, *map(str, words)], PATIENCE + 3 * self.options.seconds)
        return Figures(**json.loads(output))

    def together(self, programs: int, client: str, workload: str, seconds: float) -> list[Figures]:
        def one(_: int) -> Figures:
            return self.call(client, workload, os.urandom(4).hex(), self.options.workers, self.options.warm_up, seconds)

        with ThreadPoolExecutor(programs) as pool:
            return list(pool.map(one, range(programs)))

    def prepare(self, task: str) -> None:
        if errors := self.call("plain", task).errors:
            raise RuntimeError(f"{task} failed: {in_words(Counter(errors))}")

    def loop(self, client: str) -> None:
        got = self.call(client, "loop")
        self.failed |= bool(got.errors)
        print(f"1,000 puts in a loop, {client}: {got.succeeded:,} stored in {number(got.seconds)} s; errors: {in_words(errors_of([got]))}")

    def workload(self, name: str, programs: int) -> None:
        rates = {}
        for client in sorted(self.options.client):  # plain comes first
            got = self.together(programs, client, name, self.options.seconds)
            rate = rates[client] = sum(one.measured for one in got) / self.options.seconds
            ratio = number(rate / rates["plain"]) if rates.get("plain") else "-"
            slowest = (max(getattr(one, field) for one in got) / 1000 for field in ("read_p99_us", "write_p50_us", "write_p99_us"))
            self.failed |= bool(errors_of(got))
            print(f"{name:8} {programs:8} {client:>6} {number(rate):>8} {ratio:>5}", *(f"{number(time):>9}" for time in slowest),
                  " " + in_words(errors_of(got)), flush=True)

    def counter(self, values: str, programs: int) -> None:
        self.prepare("reset")
        got = self.together(programs, "url", values, self.options.seconds)
        succeeded, unknown = sum(one.succeeded for one in got), sum(one.unknown for one in got)
        value = self.call("plain", "count").succeeded
        # An increment with an unknown outcome may be part of the value.
        lost = f"{max(succeeded - value, 0):,}" + (f" to {succeeded + unknown - value:,}" if unknown else "")
        print(f"counter of {programs} programs, url, {'bare numbers' if values == 'number' else 'values that name their writer'}: "
              f"{succeeded:,} increments succeeded, the value is {value:,}, lost: {lost}; errors: {in_words(errors_of(got))}")

    def all(self) -> None:
        parts = self.options.part
        if "loop" in parts:
            for client in sorted(self.options.client, reverse=True):  # the URL meets the new server
                self.loop(client)
        self.prepare("load")
        if workloads := [part for part in parts if len(part) == 1]:
            print("workload programs client    ops/s ratio  read p99 write p50 write p99  errors")
            for name in workloads:
                for programs in self.options.programs:
                    self.workload(name, programs)
        if "counter" in parts:
            for values in ("number", "signed"):
                self.counter(values, max(self.options.programs))


def arguments(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the folder of the program ycsb; ./dev gives it")
    parser.add_argument("--part", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--programs", nargs="+", type=int, default=[1, 3], metavar="N", help="at the same time (default: 1 3)")
    parser.add_argument("--client", nargs="+", choices=["plain", "url"], default=["plain", "url"])
    parser.add_argument("--transport", nargs="+", choices=["grpc", "h2"], default=["grpc", "h2"])
    parser.add_argument("--workers", type=int, default=64, metavar="N", help="of each program (default 64)")
    parser.add_argument("--seconds", type=float, default=3, metavar="S", help="that are measured (default 3)")
    parser.add_argument("--warm-up", type=float, default=1, metavar="S")
    parser.add_argument("--parameters", default="", metavar="NAME=VALUE&...", help="to add to the URL")
    return parser.parse_args(words)


def main(words: list[str]) -> int:
    options = arguments(words)
    failed = False
    for transport in options.transport:
        print(f"\n{transport}: {options.workers} workers per program, {options.seconds:g} s; latencies in ms, of the slowest program")
        with real_server(options.build / "ycsb") as address:
            measurements = Run(options, transport, address)
            measurements.all()
            failed |= measurements.failed
    return int(failed)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (RuntimeError, OSError) as error:
        sys.exit(f"ycsb: {error}")
    except KeyboardInterrupt:
        sys.exit(130)

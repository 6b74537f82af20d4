#!/usr/bin/env python3
"""Several programs write to one server at the same time, and nothing that was acknowledged is lost.

usage: writers.py NORIKV WRITER ATOMIC_SERVER [unittest's arguments]

The server is `norikv serve` with the slow commits of NoriKV 0.1.0, which loses writes that meet. NORIKV_TEST_NODES=host:port
names another one with 4 shards, NORIKV_TEST_ROUNDS how often each test is repeated. One test always uses ATOMIC_SERVER.
"""

import contextlib
import math
import os
import random
import statistics
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import report  # noqa: E402

norikv = None
writer = None
atomic_server = None

ROUNDS = int(os.environ.get("NORIKV_TEST_ROUNDS", "2"))
PROGRAMS = ["a", "b", "c"]
PUTS = 200
UPDATES = 40


@contextlib.contextmanager
def running(*command):
    """The address of the server that `command` starts."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        try:
            yield server.stdout.readline().strip().removeprefix("listening ")
        finally:
            server.kill()


def serving(*arguments):
    """A server that loses writes: its address."""
    named = os.environ.get("NORIKV_TEST_NODES")
    if named and not arguments:
        return contextlib.nullcontext(named)
    return running(norikv, "serve", "--port", "0", "--shards", "4", "--commit-delay", *arguments)


def in_rounds(run, *options):
    """What `run(address, *options)` returns in each round. Rounds with servers of their own run side by side: they mostly wait."""
    def one(_):
        with serving() as address:
            return run(address, *options)

    with ThreadPoolExecutor(1 if os.environ.get("NORIKV_TEST_NODES") else 5) as pool:
        return list(pool.map(one, range(ROUNDS)))


def start(address, *arguments):
    return subprocess.Popen([writer, "--nodes", address, *map(str, arguments)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            text=True)


def numbers(text):
    """What a writer tells, by name."""
    words = text.split()
    return {name: float(number) for name, number in zip(words[::2], words[1::2])}


def finish(process):
    return numbers(process.communicate(timeout=600)[0])


def create_counter(address):
    """Returns its value. The server has no condition for a missing key, so two writers could both create it."""
    finish(start(address, "update", 1, "first"))
    return finish(start(address, "counter"))["succeeded"]


class Writers(unittest.TestCase):
    def lost(self, address, *options):
        """How many puts of three writers have succeeded and are not there after all have ended."""
        writers = [start(address, *options, "put", PUTS, f"{name}{random.getrandbits(32):08x}") for name in PROGRAMS]
        for process in writers:
            self.assertEqual(numbers(process.stdout.readline())["failed"], 0)
        return sum(numbers(process.communicate("check\n", timeout=600)[0])["lost"] for process in writers)

    def test_default(self):
        """three programs with default options lose none of their puts"""
        self.assertEqual(in_rounds(self.lost, "--together", 64), [0] * ROUNDS)

    def test_ordered(self):
        """nor do three programs with ordered writes"""
        self.assertEqual(in_rounds(self.lost, "--ordered", "--together", 8), [0] * ROUNDS)

    def test_unconfirmed(self):
        """without confirmation they do: this test can fail"""
        with serving() as address:
            self.assertGreater(self.lost(address, "--unconfirmed", "--together", 8), 0)

    def count(self, address, *options):
        """How many updates of three writers have succeeded, how many may have, and what the counter counts."""
        before = create_counter(address)
        writers = [start(address, *options, "update", UPDATES, name) for name in PROGRAMS]
        reports = [finish(process) for process in writers]
        self.assertEqual([each["failed"] for each in reports], [0, 0, 0])
        succeeded, unsure = (sum(each[name] for each in reports) for name in ("succeeded", "unsure"))
        counted = finish(start(address, "counter"))["succeeded"] - before
        print(f"counted {counted:.0f} of {succeeded:.0f}, {unsure:.0f} unsure", *options)
        return succeeded, unsure, counted

    def test_counter(self):
        """a counter that three programs raise counts each of them, if its values name their writers"""
        # That is exactly 120, unless a busy machine delays read-backs: those updates end with `maybe_applied`.
        for succeeded, unsure, counted in in_rounds(self.count):
            self.assertGreaterEqual(counted, succeeded)
            self.assertLessEqual(counted, succeeded + unsure)
            self.assertGreaterEqual(succeeded, 0.9 * len(PROGRAMS) * UPDATES)

    def test_plain_counter(self):
        """with plain numbers it misses few of 120, and counts none twice"""
        missed = []
        for succeeded, unsure, counted in in_rounds(self.count, "--plain"):
            self.assertLessEqual(counted, succeeded + unsure)
            self.assertGreaterEqual(succeeded, 0.9 * len(PROGRAMS) * UPDATES)
            missed.append(succeeded - counted)
        # An update is missed if the random pauses of two programs end together.
        # A round misses about 6, with a standard deviation of 2.5. The mean may be 8 plus four standard errors.
        self.assertLessEqual(statistics.mean(missed), 8 + 4 * 2.5 / math.sqrt(ROUNDS), missed)
        # The mean would hide a single round in which the programs do not notice their conflicts.
        self.assertLessEqual(max(missed), 24, missed)

    def fight(self, server):
        """How many updates of a crowd have succeeded, and what the counter counts."""
        clients, seconds = (1000, 60) if ROUNDS > 2 else (100, 10)
        with server as address:
            before = create_counter(address)
            crowd = finish(start(address, "--h2", "fight", clients, seconds))
            counted = finish(start(address, "counter"))["succeeded"] - before
        print(f"{clients} clients, {seconds} s: {crowd}, counted {counted:.0f}")
        self.assertGreater(crowd["succeeded"], 0)
        self.assertEqual(crowd["failed"], 0)
        self.assertLessEqual(counted, crowd["succeeded"] + crowd["unsure"])
        self.assertLess(crowd["late"], 2)
        return crowd["succeeded"], counted

    def test_crowd(self):
        """a crowd of clients that fight for one key counts 95 % of its successes or more, and ends in time"""
        succeeded, counted = self.fight(serving())
        # Some writes of a crowd arrive just before a commit, which then falls between the server's comparison and its write.
        # A client misses that if the crowd keeps its loop busy until the next commit. Without confirmation 1 % would be counted.
        self.assertGreaterEqual(counted, 0.95 * succeeded)

    def test_crowd_exactly(self):
        """a crowd counts all its successes if no commit falls between the server's comparison and its write"""
        succeeded, counted = self.fight(running(atomic_server))
        self.assertGreaterEqual(counted, succeeded)


class Rates(unittest.TestCase):
    @staticmethod
    def rate(address, count, *options):
        """The report of one writer; its rate is in writes per second."""
        return finish(start(address, *options, "put", count, f"r{random.getrandbits(32):08x}"))

    def test_pipelined(self):
        """the default writes at 30 times the rate of ordered writes and more, and sends few writes again"""
        with serving() as address:
            self.rate(address, 4000, "--together", 1024)  # the shards are there
            slow = self.rate(address, 164, "--ordered", "--together", 64)
            fast = self.rate(address, 20000, "--together", 1024)
        self.assertGreaterEqual(fast["rate"], 30 * slow["rate"], (slow, fast))
        self.assertLessEqual(fast["repeated"], 2000, fast)
        print(f"ordered {slow['rate']:.0f}/s, default {fast['rate']:.0f}/s, {fast['repeated']:.0f} of 20,000 repeated")

    def test_reliable_server(self):
        """a server that loses nothing is written to as fast as without confirmation"""
        ratios = []
        with serving("--profile", "replicated") as address:
            # One ratio scatters by a tenth: the median of many decides.
            for _ in range(21):
                rates = [self.rate(address, 20000, "--together", 1024, *more)["rate"]
                         for more in ([], ["--unconfirmed"])]
                ratios.append(rates[0] / rates[1])
        print("rate with confirmation / without:", *(f"{ratio:.2f}" for ratio in sorted(ratios)))
        self.assertGreaterEqual(statistics.median(ratios), 0.95)


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    norikv, writer, atomic_server = sys.argv[1:4]
    del sys.argv[1:4]
    report.main()

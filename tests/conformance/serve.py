#!/usr/bin/env python3
"""The conformance list against `norikv serve` as a server in another process: both profiles, with slow commits, used before.

usage: serve.py NORIKV CONFORMANCE-TESTS [unittest's arguments]
"""

import contextlib
import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import report  # noqa: E402

norikv = None
conformance = None

# Seconds. A run with slow commits takes half a minute, and several times that on a busy machine.
LIMIT = 240

# Points with skipped cases: those that need several nodes; one vector case, because a server either has vectors or not;
# the case that needs an unused shard; those that need atomic conditions, or a known profile.
ONE_NODE = {"26", "31"}
VECTORS = {"35"}
UNTOUCHED = {"36"}
NOT_ATOMIC = {"34"}
NO_PROFILE = {"13", "17"}
# Large values, skipped unless the server is disposable.
LARGE = {"11", "12"}
# With at most 32 shards the first client opens all of them, so that none stays unused.
LARGE_SERVER = "40"


def environment(**variables):
    clean = {name: value for name, value in os.environ.items()
             if not name.startswith("NORIKV_") or name == "NORIKV_TEST_TRANSPORT"}
    return clean | variables


@contextlib.contextmanager
def serving(*arguments, nodes=1):
    """Starts a server and yields its addresses."""
    with subprocess.Popen([norikv, "serve", "--port", "0", "--nodes", str(nodes), *arguments], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, text=True, env=environment()) as server:
        try:
            yield [server.stdout.readline().strip().removeprefix("listening ") for _ in range(nodes)]
        finally:
            server.kill()


def ask(addresses, disposable="1", profile="norikv", **variables):
    """Runs the whole list and returns the completed process."""
    return subprocess.run([conformance], timeout=LIMIT, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env=environment(NORIKV_TEST_NODES=", ".join(addresses) + "\n", NORIKV_TEST_DISPOSABLE=disposable,
                                          NORIKV_TEST_PROFILE=profile, **variables))


class Serve(unittest.TestCase):
    def check(self, ran, skipped):
        self.assertEqual(ran.returncode, 0, ran.stdout)
        counts = re.search(r"^(\d+) passed, 0 failed, (\d+) skipped$", ran.stdout, re.MULTILINE)
        self.assertGreater(int(counts[1]) + int(counts[2]), 50)
        found = set(re.findall(r"^skipped: \((\d+)\)", ran.stdout, re.MULTILINE))
        self.assertEqual(found, skipped, ran.stdout)

    def test_norikv(self):
        """profile norikv passes, on a cold start and then again as a server that was used before"""
        with serving("--shards", LARGE_SERVER) as addresses:
            for _ in range(2):
                self.check(ask(addresses, NORIKV_TEST_SHARDS=LARGE_SERVER), ONE_NODE | VECTORS | NOT_ATOMIC)

    def test_norikv_commit_delay(self):
        """profile norikv passes with the slow commits of the real server"""
        with serving("--shards", "4", "--commit-delay") as addresses:
            self.check(ask(addresses, NORIKV_TEST_SHARDS="4"), ONE_NODE | VECTORS | UNTOUCHED | NOT_ATOMIC)

    def test_replicated(self):
        """profile replicated passes, and lacks nothing but vectors"""
        with serving("--shards", "4", "--profile", "replicated", nodes=3) as addresses:
            self.check(ask(addresses, profile="replicated", NORIKV_TEST_SHARDS="4"), VECTORS | UNTOUCHED)

    def test_replicated_commit_delay(self):
        """profile replicated passes with slow commits"""
        with serving("--shards", "16", "--profile", "replicated", "--commit-delay", nodes=3) as addresses:
            self.check(ask(addresses, profile="replicated", NORIKV_TEST_SHARDS="16"), VECTORS | UNTOUCHED)

    def test_unknown_shards(self):
        """without NORIKV_TEST_SHARDS and NORIKV_TEST_PROFILE the list runs, except for the cases that need them"""
        with serving("--shards", "8") as addresses:
            self.check(ask(addresses, profile=""), NO_PROFILE | ONE_NODE | VECTORS | UNTOUCHED | {"1"} | NOT_ATOMIC)

    def test_not_disposable(self):
        """a server that is not marked as disposable gets no value that could destroy it"""
        with serving("--shards", LARGE_SERVER) as addresses:
            self.check(ask(addresses, disposable="", NORIKV_TEST_SHARDS=LARGE_SERVER), ONE_NODE | VECTORS | LARGE | NOT_ATOMIC)

    def test_one_shard(self):
        """a server with one shard passes, without the case that needs two"""
        with serving("--shards", "1") as addresses:
            self.check(ask(addresses, NORIKV_TEST_SHARDS="1"), ONE_NODE | VECTORS | UNTOUCHED | {"33"} | NOT_ATOMIC)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    norikv, conformance = sys.argv[1:3]
    del sys.argv[1:3]
    report.main()

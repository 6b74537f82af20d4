"""The command and the package for Node let the real server finish a slow opening."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from ledger import Ledger
from programs import BUILD, KEY_OF_SHARD_1, NORIKV, PATIENCE, ROOT, Caller, Case, Program, killed_server, main, real_server


class Command(Case):
    def test_slow_opening(self):
        """get waits for one opening that takes longer than an attempt may"""
        server = self.use(killed_server())
        command = self.use(Program(NORIKV, "get", KEY_OF_SHARD_1, "--nodes", server.address, "--shards", server.shards, "--timeout", "30s"))
        server.prolong_opening(3)
        self.assertEqual((command.process.stdout.read(), command.process.wait()), ("kept", 0))
        self.assertEqual(server.openings(), {1: 1})


class Node(Case):
    package = BUILD / "tests" / "real" / "package"

    @classmethod
    def setUpClass(cls):
        if not os.environ.get("NORIKV_TEST_ADDON") or not os.environ.get("NORIKV_SERVER"):
            raise unittest.SkipTest("needs NORIKV_SERVER, and Node 18 or later with its headers")
        subprocess.check_output([sys.executable, ROOT / "node" / "package.py", cls.package, os.environ["NORIKV_TEST_ADDON"]])

    def client(self, server):
        return self.use(Caller("node", Path(__file__).with_name("caller.cjs"), self.package / "dist", server.address, server.shards))

    def test_slow_opening(self):
        """with default options an opening outlasts the call that began it, whose error names it"""
        server = self.use(killed_server())
        caller = self.client(server)
        waiting = caller.start("get", KEY_OF_SHARD_1)
        server.prolong_opening(6)
        self.expect(waiting.result(PATIENCE), "failed", "being opened")
        server.await_open(1)
        self.assertEqual(caller.call("get", KEY_OF_SHARD_1), ("ok", "kept"))
        self.assertEqual(server.openings(), {1: 1})

    def test_exit(self):
        """an opening does not keep the program running"""
        server = self.use(killed_server())
        caller = self.client(server)
        caller.start("get", KEY_OF_SHARD_1)
        server.freeze_in_opening()
        caller.process.stdin.close()
        self.assertEqual(caller.process.wait(20), 0)  # the call takes 5 s, the opening request may run for 60

    def test_under_load(self):
        """after a kill under load each shard is opened once, and every report is true"""
        server, ledger = self.use(real_server()), Ledger()
        with ledger.load(self.client(server), users=16):
            ledger.await_successes(200)
            server.do("restart")
            ledger.await_successes(300)
        self.assertEqual(server.openings(), {1: 1, 2: 1, 3: 1})
        self.assertEqual(ledger.audit(server), {})


if __name__ == "__main__":
    main()

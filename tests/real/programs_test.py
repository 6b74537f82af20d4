"""The command and the package for Node let the real server finish a slow opening."""

import os
import subprocess
import sys
import time
import unittest
from pathlib import Path

from ledger import Ledger
from programs import BUILD, KEY_OF_SHARD_1, NORIKV, ROOT, Caller, Case, Program, killed_server, main, real_server, wait_until
from proxies import Nginx


class Command(Case):
    def test_slow_opening(self):
        """get waits for one opening that takes longer than an attempt may"""
        server = self.use(killed_server())
        with server.slow_opening(1):
            command = self.use(Program(NORIKV, "get", KEY_OF_SHARD_1, "--nodes", server.address, "--shards", server.shards, "--timeout", "30s"))
            wait_until(server.openings, "an opening begins")
            time.sleep(3)
        self.assertEqual((command.process.stdout.read(), command.process.wait()), ("kept", 0))
        self.assertEqual(server.openings(), {1: 1})

    def test_warm_with_wrong_number(self):
        """warm opens each shard once, whatever number of shards it is given"""
        server = self.use(real_server())
        for shards in (16, 2):
            with self.subTest(shards=shards):
                command = self.use(Program(NORIKV, "warm", "--url", f"norikv://{server.address}?shards={shards}"))
                self.assertRegex(command.process.stdout.read(), "^Opened 4 of 4 shards")
                self.assertEqual(server.openings(), {1: 1, 2: 1, 3: 1})
            server.do("restart")

    def test_warm_without_views(self):
        """behind a proxy that blocks the views, warm opens the given number one at a time, and so no shard twice"""
        server = self.use(real_server())
        proxy = self.use(Nginx(server, {"location / {": "location /norikv.v1.Meta { return 404; }\n    location / {"}))
        files = proxy.credentials
        command = self.use(Program(NORIKV, "warm", "--nodes", proxy.address, "--shards", 16, "--tls-ca", files["ca"],
                                   "--tls-cert", files["certificate"], "--tls-key", files["key"], NORIKV_TOKEN=files["token"]))
        self.assertRegex(command.process.stdout.read(), "^Opened 16 of 16 shards")
        self.assertEqual(server.openings(), {1: 1, 2: 1, 3: 1})


class Node(Case):
    package = BUILD / "tests" / "real" / "package"

    @classmethod
    def setUpClass(cls):
        if not os.environ.get("NORIKV_TEST_ADDON") or not os.environ.get("NORIKV_SERVER"):
            raise unittest.SkipTest("needs NORIKV_SERVER, and Node 26 or later with its headers")
        subprocess.check_output([sys.executable, ROOT / "node" / "package.py", cls.package, os.environ["NORIKV_TEST_ADDON"]])

    def client(self, server):
        return self.use(Caller("node", Path(__file__).with_name("caller.cjs"), self.package / "dist", server.address, server.shards))

    def test_slow_opening(self):
        """with default options an opening outlasts the call that began it, whose error names it"""
        server = self.use(killed_server())
        caller = self.client(server)
        with server.slow_opening(1):
            self.expect(caller.call("get", KEY_OF_SHARD_1), "failed", "being opened")
            time.sleep(1.5)  # longer than an attempt, with no call waiting
        server.await_open(1)
        self.assertEqual(caller.call("get", KEY_OF_SHARD_1), ("ok", "kept"))
        self.assertEqual(server.openings(), {1: 1})

    def test_own_server(self):
        """norikv/testing starts the server, connect finds its shards, and what putMany has stored outlasts a restart"""
        subprocess.run(["node", Path(__file__).with_name("own_server.cjs"), self.package / "dist"], check=True)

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

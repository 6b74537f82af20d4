"""The library and a real server that restarts."""

import subprocess
import time

from ledger import Ledger
from programs import KEY_OF_SHARD_1, NORIKV, PATIENCE, Case, client, documented, environment, killed_server, main, real_server
from proxies import Haproxy, Nginx


class Restarts(Case):
    def kill_under_load(self, server, caller):
        ledger = Ledger()
        with ledger.load(caller, users=16):
            ledger.await_successes(100)
            server.do("restart")
            ledger.await_successes(150)
        self.assertEqual(server.openings(), {1: 1, 2: 1, 3: 1})
        self.assertEqual(ledger.audit(server), {})

    def test_under_load(self):
        """after a kill under load from one client each shard is opened once, and every report is true"""
        server = self.use(real_server())
        self.kill_under_load(server, self.use(client(server)))

    def test_behind_proxies(self):
        """the same holds behind a proxy, where the client's connection outlasts the restart"""
        for kind in (Nginx, Haproxy):
            with self.subTest(kind.name), real_server() as server, kind(server) as proxy, client(proxy, **proxy.credentials) as caller:
                self.kill_under_load(server, caller)

    def test_shutdown(self):
        """what was confirmed before a shutdown is there after it"""
        server, ledger = self.use(real_server(shards=2)), Ledger()
        with client(server) as caller, ledger.load(caller):
            ledger.await_successes(20)
        server.do("stop")
        self.assertIn("Shutdown complete", server.log())
        server.do("restart")
        self.assertEqual(ledger.audit(server), {})

    def test_documented_configuration(self):
        """the server works with the configuration of docs/deployment.md"""
        server = self.use(real_server())
        places = {"127.0.0.1:7447": server.address, "127.0.0.1:8080": server.http_address, "/var/lib/norikv": server.folder / "other"}
        (server.folder / "norikv.yaml").write_text(documented("yaml", places.items()))
        server.do("restart")
        self.expect(self.use(client(server)).call("put", "key", "value"), "ok")

    def test_slow_opening(self):
        """with default options an opening outlasts the operations that wait for it, and their errors name it"""
        server = self.use(killed_server())
        caller = self.use(client(server))
        with server.slow_opening(1):
            for each in [caller.start("get", KEY_OF_SHARD_1), caller.start("put", KEY_OF_SHARD_1, "unsent")]:
                self.expect(each.result(PATIENCE), "failed", "being opened")
            time.sleep(1.5)  # longer than an attempt, with no operation waiting
        server.await_open(1)
        self.assertEqual(caller.call("get", KEY_OF_SHARD_1), ("ok", "kept"))
        self.assertEqual(server.openings(), {1: 1})

    def test_dropped_writes(self):
        """a shard that drops all writes after a restart is reported as that"""
        server = self.use(real_server(shards=1))
        with client(server, writes="pipelined", seconds=50) as filler:
            for batch in range(16):  # 83 MB; the fault begins at 74
                for each in [filler.start("put", key, f"{batch:x}" * 130_000) for key in range(40)]:
                    each.result(PATIENCE)
        server.do("stop", "restart")
        caller = self.use(client(server))
        self.expect(caller.call("put", 0, "value"), "failed", r"acknowledged \d+ times, never stored.*#storage-faults")
        self.expect(caller.call("warnings"), "ok", "writes_dropped")
        self.expect(caller.call("get", 0), "ok", "^f+$")
        # A put of a new key is not repeated there, so the losses of several puts must add up.
        inserter = self.use(client(server))
        outcomes = [inserter.call("put", f"new{i}", "value") for i in range(8)]
        self.assertNotIn("ok", [each.verdict for each in outcomes])
        self.assertIn("never stored", outcomes[-1].text)
        self.expect(inserter.call("warnings"), "ok", "writes_dropped")
        bench = subprocess.run([NORIKV, "bench", "--nodes", server.address, "--shards", "1", "--keys", "20", "--time", "1s"],
                               capture_output=True, text=True, env=environment(), timeout=PATIENCE, check=False)
        self.assertNotEqual(bench.returncode, 0)
        self.assertIn("never stored", bench.stderr)


if __name__ == "__main__":
    main()

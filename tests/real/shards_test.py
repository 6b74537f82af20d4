"""The number of shards of the real server is found, with few new shards."""

import subprocess
import sys
import time

from programs import NORIKV, PATIENCE, Caller, Case, Server, client, environment, main, real_server, wait_until


class Shards(Case):
    def check(self, server, state):
        began = time.monotonic()
        found = subprocess.check_output([NORIKV, "count-shards", "--nodes", server.address], env=environment())
        opened = server.openings()
        print(f"{server.shards} shards, {state}: {time.monotonic() - began:.1f} s, opened {sorted(opened)}", file=sys.stderr)
        self.assertEqual(int(found), server.shards)
        self.assertLessEqual(set(opened.values()), {1})
        self.assertNotIn("dropped without", server.log())
        if server.shards <= 32 and state == "new":
            self.assertEqual(set(opened), set(range(1, server.shards)))
        if server.shards == 1024:
            self.assertLessEqual(len(opened), 4)
        return opened

    def test_counts(self):
        """the count is right on a new and on a restarted server, where it creates no further shard"""
        for shards in 1, 2, 3, 4, 7, 16, 100, 1024:
            with self.subTest(shards=shards), real_server(shards) as server:
                created = self.check(server, "new")
                server.do("restart")
                # After a slow opening the command starts no other, so it may leave some shards closed.
                reopened = self.check(server, "restarted")
                self.assertLessEqual(set(reopened), set(created))

    def store(self, server: Server, prefix: str, options: dict[str, object], warnings: str) -> None:
        with client(server, **options) as writer:
            self.store_with(writer, server, prefix, warnings)

    def store_with(self, writer: Caller, server: Server, prefix: str, warnings: str) -> None:
        began = time.monotonic()
        self.expect(writer.call("put_many", prefix, 1000), "ok", "^1000$")
        print(f"{server.shards} shards, {prefix} {time.monotonic() - began:.1f} s", file=sys.stderr)
        self.expect(writer.call("count_stored", prefix, 1000), "ok", "^1000$")
        wait_until(lambda: writer.call("shards").text == str(server.shards), "the client has found the number")
        self.assertEqual(writer.call("warnings").text.strip(), warnings)
        self.assertEqual(server.openings(), dict.fromkeys(range(1, server.shards), 1))

    def test_wrong_number(self) -> None:
        """with 1,024 shards or a URL, put_many stores every entry, and each shard is opened once"""
        for shards, kind in (1, "url"), (4, "url"), (4, "default"), (7, "default"):
            with self.subTest(shards=shards, client=kind), real_server(shards) as server:
                options: dict[str, object] = {"url": f"norikv://{server.address}"} if kind == "url" else {"shards": 1024}
                warnings = "" if kind == "url" else "shard_count_mismatch"
                self.store(server, f"{kind}/new/", options, warnings)
                self.store(server, f"{kind}/warm/", options, warnings)
                server.do("restart")
                self.store(server, f"{kind}/restarted/", options, warnings)

    def test_hint_across_restart(self) -> None:
        """one client with a wrong hint stores every entry and opens each shard once, before and after a restart"""
        for shards, hint in (4, 1), (4, 2), (4, 16), (7, 4):
            with self.subTest(shards=shards, hint=hint), real_server(shards) as server:
                with client(server, url=f"norikv://{server.address}?shards={hint}") as writer:
                    self.store_with(writer, server, "new/", "shard_count_mismatch")
                    server.do("restart")
                    self.store_with(writer, server, "restarted/", "shard_count_mismatch")

    def test_hint_at_restart(self) -> None:
        """so does one whose first writes wait for the restart, and so have had no chance to correct the hint"""
        for shards, hint in (4, 2), (4, 16):
            with self.subTest(shards=shards, hint=hint), real_server(shards) as server:
                self.store(server, "new/", {}, "")
                server.do("kill")
                with client(server, url=f"norikv://{server.address}?shards={hint}", seconds=30) as writer:
                    waiting = writer.start("put_many", "waiting/", 1000)
                    self.expect(writer.call("get_within", "key", 200), "failed")
                    server.do("restart")
                    self.expect(waiting.result(PATIENCE), "ok", "^1000$")
                    self.expect(writer.call("count_stored", "waiting/", 1000), "ok", "^1000$")
                self.assertEqual(server.openings(), dict.fromkeys(range(1, shards), 1))


if __name__ == "__main__":
    main()

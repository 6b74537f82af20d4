"""The number of shards of the real server is found, with few new shards."""

import subprocess
import sys
import time

from programs import NORIKV, Case, environment, main, real_server


class Shards(Case):
    def check(self, server, state):
        began = time.monotonic()
        found = subprocess.check_output([NORIKV, "count-shards", "--nodes", server.address], env=environment())
        opened = server.openings()
        print(f"{server.shards} shards, {state}: {time.monotonic() - began:.1f} s, opened {sorted(opened)}", file=sys.stderr)
        self.assertEqual(int(found), server.shards)
        self.assertLessEqual(set(opened.values()), {1})
        if server.shards & (server.shards - 1) == 0:
            self.assertLessEqual(len(opened), 4)
        return opened

    def test_counts(self):
        """the count is right on a new and on a restarted server, where it creates no further shard"""
        for shards in 1, 2, 3, 4, 7, 16, 100, 1024:
            with self.subTest(shards=shards), real_server(shards) as server:
                created = self.check(server, "new")
                server.do("restart")
                self.assertEqual(self.check(server, "restarted"), created)


if __name__ == "__main__":
    main()

"""Reads that time out while the real server pauses."""

import os
import signal
import time

from programs import PATIENCE, Case, client, main, real_server


def read_for(caller, seconds):
    """Starts 5,000 reads a second, each with a timeout of 100 ms."""
    reads, began = [], time.monotonic()
    while (passed := time.monotonic() - began) < seconds:
        reads += [caller.start("get_within", "page", 100) for _ in range(min(int(passed * 5000) - len(reads), 100))]
        time.sleep(0.001)
    return reads


class Resets(Case):
    def test_pauses(self):
        """reads that time out in short pauses of the server cost neither the connection nor the puts of other keys"""
        server = self.use(real_server(shards=1))
        caller = self.use(client(server, url=f"norikv://{server.address}?shards=1"))
        self.expect(caller.call("put", "page", "text"), "ok")
        puts, reads = [], []
        for pause in range(15):
            os.kill(server.pid, signal.SIGSTOP)
            try:
                puts.append(caller.start("put", f"order{pause}", "new"))
                reads += read_for(caller, 0.3)
            finally:
                os.kill(server.pid, signal.SIGCONT)
            read_for(caller, 0.4)
        self.assertGreater(sum(read.result(PATIENCE).verdict == "failed" for read in reads), 1000)
        self.assertEqual(server.log().count("pending-accept streams reached limit"), 0)
        for put in puts:
            self.expect(put.result(PATIENCE), "ok")


if __name__ == "__main__":
    main()

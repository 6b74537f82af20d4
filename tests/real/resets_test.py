"""Reads that time out while the real server pauses."""

import os
import signal
import time

from programs import PATIENCE, Caller, Case, Server, client, main, real_server
from proxies import Envoy


def read_for(caller, seconds):
    """Starts 5,000 reads a second, each with a timeout of 100 ms."""
    reads, began = [], time.monotonic()
    while (passed := time.monotonic() - began) < seconds:
        reads += [caller.start("get_within", "page", 100) for _ in range(min(int(passed * 5000) - len(reads), 100))]
        time.sleep(0.001)
    return reads


class Resets(Case):
    def check_pauses(self, server: Server, caller: Caller, pauses: int) -> None:
        self.expect(caller.call("put", "page", "text"), "ok")
        puts, reads = [], []
        for pause in range(pauses):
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

    def test_pauses(self):
        """reads that time out in short pauses of the server cost neither the connection nor the puts of other keys"""
        server = self.use(real_server(shards=1))
        self.check_pauses(server, self.use(client(server, url=f"norikv://{server.address}?shards=1")), pauses=15)

    def test_envoy(self) -> None:
        """the same holds behind Envoy, which forwards the resets"""
        server = self.use(real_server(shards=1))
        proxy = self.use(Envoy(server))
        self.check_pauses(server, self.use(client(proxy, **proxy.credentials)), pauses=5)


if __name__ == "__main__":
    main()

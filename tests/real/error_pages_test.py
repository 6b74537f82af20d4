"""A client over `grpc` survives a proxy's error pages, although slow_cancel.cpp delays gRPC's last step after each."""

import os

from programs import PATIENCE, Caller, Case, Outcome, client, main, real_server, wait_until
from proxies import Haproxy, Nginx, Proxy

# The versions in which the crash was reproduced. In older ones the delay may have no effect.
MUST_DELAY = tuple(map(int, os.environ.get("NORIKV_TEST_GRPC_VERSION", "0.0").split(".")[:2])) >= (1, 71)


class ErrorPages(Case):
    def caller(self, proxy: Proxy, **options: object) -> Caller:
        # With MALLOC_PERTURB_, glibc overwrites freed memory, so that its use has an effect.
        variables = {"NORIKV_TEST_DELAYED": str(proxy.folder / "delayed"), "MALLOC_PERTURB_": "165"}
        return client(proxy, variables, "delayed_caller", **proxy.credentials | {"transport": "grpc", "seconds": 1} | options)

    def check_delayed(self, proxy: Proxy) -> None:
        if MUST_DELAY:
            self.assertTrue((proxy.folder / "delayed").exists(), "slow_cancel.cpp has no effect with this gRPC")

    def check_dead_server(self, kind: type[Proxy]) -> None:
        server = self.use(real_server(shards=1))
        proxy = self.use(kind(server))
        server.do("kill")
        caller = self.use(self.caller(proxy))
        for words in [("get", "key"), ("put", "key", "word")] * 2:
            self.expect(self.outcome(caller, *words), "failed", "(?=.*50[23]).*proxy")
        self.check_delayed(proxy)
        server.do("restart")
        wait_until(lambda: self.outcome(caller, "get", "key").verdict == "ok", "a read after the restart")

    def outcome(self, caller: Caller, *words: str) -> Outcome:
        operation = caller.start(*words)
        wait_until(lambda: operation.done() or caller.process.poll() is not None, "the operation ends")
        self.assertIsNone(caller.process.poll(), "the client has crashed")
        return operation.result(PATIENCE)

    def test_nginx(self) -> None:
        """calls and streams get nginx's pages for a dead server, and the client recovers"""
        self.check_dead_server(Nginx)

    def test_haproxy(self) -> None:
        """calls and streams get HAProxy's pages for a dead server, and the client recovers"""
        self.check_dead_server(Haproxy)

    def test_exit(self) -> None:
        """a program can destroy its client and exit right after a page, and while further pages arrive"""
        proxy = self.use(Nginx(self.use(real_server(shards=1))))
        for _ in range(10):
            with self.caller(proxy, token="wrong") as caller:
                self.expect(self.outcome(caller, "get", "key"), "failed", "^unauthenticated")
                for _ in range(20):
                    caller.start("get", "key")
        self.check_delayed(proxy)


if __name__ == "__main__":
    main()

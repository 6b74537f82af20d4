"""The library behind nginx, HAProxy and Envoy. The node is the real server, or `norikv serve` if NORIKV_TEST_IMITATION is set."""

import os
import shutil
import string
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

from ledger import Ledger, unique
from programs import PATIENCE, TRANSPORT, Case, Imitation, client, main, real_server, wait_until
from proxies import TOKEN, Envoy, Haproxy, Nginx, Relay, certify, reserved_address

# gRPC does not tell reliably whether a GOAWAY excludes a request, so only a write with an idempotency key is sent again.
FOR_GOAWAY = {"idempotency": "automatic"} if TRANSPORT == "grpc" else {}


class Behind(Case):
    def setUp(self):
        self.kind.require()
        self.node = self.use(Imitation() if os.environ.get("NORIKV_TEST_IMITATION") else real_server(shards=2))
        self.ledger = Ledger()

    def client(self, proxy, **options):
        return self.use(client(proxy, **proxy.credentials | options))

    def check_faultless(self):
        self.assertEqual(self.ledger.errors(), [])
        self.assertEqual(self.ledger.audit(self.node), {})

    def lose_answer(self, changes=None):
        """The proxy loses its connection to the node after an update was stored. Returns the update's outcome."""
        direct, word = self.use(client(self.node)), unique()
        self.expect(self.ledger.write(direct, "put", "key", "first"), "ok")
        relay = self.use(Relay(self.node, word))
        caller = self.client(self.use(self.kind(relay, changes)))
        with ThreadPoolExecutor() as pool:
            update = pool.submit(self.ledger.write, caller, "append", "key", word)
            wait_until(lambda: word in direct.call("get", "key").text, "the update is stored")
            relay.cut.set()
        self.assertEqual(self.ledger.audit(self.node), {})
        return update.result()


class AnyProxy:
    without_node = "(?=.*50[23]).*proxy"

    def test_load(self):
        """the documented configuration carries load and the largest entry without an error"""
        caller = self.client(self.use(self.kind(self.node)))
        with self.ledger.load(caller):
            self.ledger.await_successes(20)
        self.ledger.write(caller, "put", "k", "v" * 131_060)
        self.assertEqual({each.result(PATIENCE) for each in [caller.start("get", "missing") for _ in range(500)]}, {("ok", "")})
        self.check_faultless()

    def test_credentials(self):
        """a wrong token, a missing certificate and plain text store nothing, and the errors name the cause"""
        proxy = self.use(self.kind(self.node))
        for caller, cause in [(self.client(proxy, token="wrong"), "^unauthenticated"),
                              (self.client(proxy, certificate="", key="", seconds=2), "certificate"),
                              (self.use(client(proxy, seconds=2)), "TLS")]:
            with self.subTest(cause):
                self.expect(self.ledger.write(caller, "put", unique(), "word"), "failed", cause)
        self.assertEqual(self.ledger.audit(self.node), {})

    def test_special_characters(self) -> None:
        """a token with any punctuation, written as the manual says, is accepted only as a whole"""
        for token in ("ab$Cd", "ab$1x", "ab,Cd", f"ab {string.punctuation}\\n"):
            with self.subTest(token), self.kind(self.node, {TOKEN: token.translate(str.maketrans(self.escapes))}) as proxy:
                self.expect(self.client(proxy, token=token).call("get", "key"), "ok")
                for wrong in ("ab", token[:-1], token + ",x", token.upper()):
                    self.expect(self.client(proxy, token=wrong).call("get", "key"), "failed", "^unauthenticated")

    def test_lost_answer(self):
        """an update whose answer the proxy loses is applied once, and its outcome is unknown"""
        self.expect(self.lose_answer(), "unknown")

    def test_node_down(self):
        """if the node is down, the error says that a proxy has answered"""
        proxy = self.use(self.kind(SimpleNamespace(address=self.use(reserved_address()), shards=1)))
        self.expect(self.client(proxy, seconds=2).call("get", "key"), "failed", self.without_node)


class BehindHaproxy(AnyProxy, Behind):
    kind = Haproxy
    escapes = {"'": r"'\''"}

    def test_default_retries(self):
        """with HAProxy's default retries a lost answer is an unknown outcome too"""
        self.expect(self.lose_answer({"retries 0": "", "retry-on none": ""}), "unknown")


class BehindEnvoy(AnyProxy, Behind):
    kind = Envoy
    escapes = {"'": "''"}
    without_node = "upstream connect error"  # Envoy's own words, in a gRPC status


class BehindNginx(AnyProxy, Behind):
    kind = Nginx
    escapes = {"'": r"\'", "\\": r"\\"}

    def retried(self, method, status, *words):
        """nginx answers a method with the status until it has done so twice. Returns the operation's outcome."""
        rule = f"location = /norikv.v1.Kv/{method} {{ if (-f /etc/norikv/broken) {{ return {status}; }} grpc_pass grpc://norikv; }}"
        proxy = self.use(Nginx(self.node, {"location / {": rule + " location / {"}))
        (proxy.folder / "broken").touch()
        operation = self.client(proxy, seconds=20).start(*words)
        wait_until(lambda: operation.done() or proxy.answered(method, status) >= 2, "a retry")
        self.assertFalse(operation.done() and operation.result())
        (proxy.folder / "broken").unlink()
        return operation.result(PATIENCE)

    def test_error_page(self):
        """404 for a missing error page is an unknown outcome"""
        page = "error_page 502 /gone.html; location = /gone.html { root /etc/norikv; }"
        self.expect(self.lose_answer({"location / {": page + " location / {"}), "unknown", "404")

    def test_error_page_of_protected_site(self):
        """on a site with a password, an error page without that check keeps a lost answer an unknown outcome"""
        site = "auth_basic site; auth_basic_user_file /etc/norikv/users; error_page 502 /gone.html;"
        page = "location = /gone.html { auth_basic off; root /etc/norikv; }"
        self.expect(self.lose_answer({"location / {": f"{site} {page} location / {{ auth_basic off;"}), "unknown", "404")

    def test_reads_retried(self):
        """a read is retried after the proxy's 404 or 500"""
        for status in (404, 500):
            self.expect(self.retried("Get", status, "get", "key"), "ok")

    def test_throttled(self):
        """a write without an idempotency key is retried after 429"""
        self.expect(self.retried("Put", 429, "append", "key", "once"), "ok")
        self.assertEqual(self.use(client(self.node)).call("get", "key"), ("ok", "once"))

    def load_with_goaways(self, **options):
        proxy = self.use(Nginx(self.node, {"keepalive_requests 1000000": "keepalive_requests 50"}))
        caller = self.client(proxy, **options)
        with self.ledger.load(caller):
            for _ in range(100):
                self.ledger.outcomes += [each.result(PATIENCE) for each in [caller.start("get", "key") for _ in range(30)]]
        self.assertEqual(caller.call("breaker_opens"), ("ok", "0"))

    def test_goaway(self):
        """a GOAWAY after every 50 requests fails no operation and opens no breaker"""
        self.load_with_goaways(**FOR_GOAWAY)
        self.check_faultless()

    def test_goaway_without_keys(self):
        """without idempotency keys it causes at most unknown outcomes of writes"""
        self.load_with_goaways(writes="pipelined")
        self.assertEqual([each.text for each in self.ledger.outcomes if each.verdict == "failed"], [])
        self.assertEqual(self.ledger.audit(self.node), {})

    def test_reload(self):
        """after a reload the client leaves the old worker, when idle and under load, and nothing fails"""
        proxy = self.use(Nginx(self.node))
        caller = self.client(proxy, **FOR_GOAWAY)
        self.ledger.write(caller, "put", "key", "word")
        proxy.reload()
        with self.ledger.load(caller):
            self.ledger.await_successes(10)
            proxy.reload()
            self.ledger.await_successes(10)
        self.check_faultless()

    def test_renewed_certificate(self):
        """new connections use a renewed certificate file, and the previous one while the file is incomplete"""
        proxy = self.use(Nginx(self.node))
        caller = self.client(proxy, seconds=15)
        self.ledger.write(caller, "put", "first", "word")
        os.truncate(proxy.credentials["certificate"], 100)
        proxy.reload()
        self.ledger.write(caller, "put", "incomplete", "word")
        certify(proxy.folder, "client", "clients-ca")
        proxy.reload()
        self.ledger.write(caller, "put", "renewed", "word")
        self.check_faultless()

    def test_renewed_certificate_of_subscriber(self) -> None:
        """a client that makes no request uses its renewed certificate once the proxy refuses the old one"""
        with_403 = {"location / {": "error_page 495 = /refused; location = /refused { return 403; } location / {"}
        for status, changes in (400, {}), (403, with_403):
            with self.subTest(status), Nginx(self.node, changes) as proxy, client(proxy, **proxy.credentials) as caller:
                wait_until(lambda: caller.call("streams").text == "1", "the first view")
                certify(proxy.folder, "renewed", "clients-ca")
                proxy.reload()
                self.assertGreater(proxy.answered("WatchCluster", status), 0)
                proxy.renew_client("renewed")
                # The files are read within 2 s, and each of the next two streams follows within 2 s.
                wait_until(lambda: caller.call("streams").text == "2", "a view with the renewed certificate", 10)

    def test_renewal_without_streams(self) -> None:
        """a proxy that always refuses streams with 403 keeps its connection, although it would refuse the new certificate"""
        proxy = self.use(Nginx(self.node, {"location / {": "location /norikv.v1.Meta/ { return 403; } location / {"}))
        caller = self.client(proxy)
        self.expect(caller.call("get", "key"), "ok")
        certify(proxy.folder, "renewed", "other-ca")
        proxy.renew_client("renewed")
        wait_until(lambda: "no_topology_stream" in caller.call("warnings").text, "the warning")  # The files are read sooner.
        refused = proxy.answered("WatchCluster", 403)
        wait_until(lambda: proxy.answered("WatchCluster", 403) > refused + 1, "further streams on the same connection", 10)
        self.expect(caller.call("get", "key"), "ok")

    def test_early_renewal(self) -> None:
        """one proxy's refusal leaves the connection to another proxy, which would refuse the new certificate"""
        first = self.use(Nginx(self.node))
        # The second proxy answers the old certificate with 400, and the new one with 503.
        rules = "error_page 495 = /new; location = /new { return 503; } location /norikv { return 400; }"
        second = self.use(Nginx(self.node, {"location / {": rules + " location / {"}))
        for name in ("server.pem", "server.pem.key", "clients-ca.pem"):
            shutil.copy(first.folder / name, second.folder)
        second.reload()
        caller = self.client(first, node=f"{first.address},{second.address}", seconds=5)
        self.expect(caller.call("get", "key"), "ok")
        wait_until(lambda: second.answered("WatchCluster", 400) > 0, "a stream with the old certificate")
        certify(first.folder, "renewed", "other-ca")
        first.renew_client("renewed")
        wait_until(lambda: second.answered("WatchCluster", 503) > 0, "a stream with the new certificate")
        self.expect(caller.call("get", "key"), "ok")

    def test_system_roots(self):
        """without `ca` the proxy is trusted only if SSL_CERT_FILE has its authority"""
        proxy = self.use(Nginx(self.node))
        self.expect(self.client(proxy, ca="", variables={"SSL_CERT_FILE": proxy.credentials["ca"]}).call("get", "key"), "ok")
        self.expect(self.client(proxy, ca="", seconds=2).call("get", "key"), "failed", "certificate")


if __name__ == "__main__":
    main()

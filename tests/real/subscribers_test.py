"""Clients that make no request follow the real server behind a proxy, through lasting outages."""

import contextlib
import json
import os
import threading
import time

from programs import NORIKV, Case, Program, main, real_server, wait_until
from proxies import TOKEN, Envoy, Haproxy, Nginx, Proxy

TRANSPORTS = os.environ.get("NORIKV_TEST_TRANSPORTS", "grpc").split()
CLIENTS_PER_TRANSPORT = 6
# In this time each client opens about ten streams, and the proxy answers each with an error page.
OUTAGE_SECONDS = 8

START = ["up", "node0 joined"]
FAILURE = ["down", "node0 failed"]
RECOVERY = ["up", "node0 recovered"]


class Subscriber(Program):
    """`norikv watch`. Its `events` are the changes of the node's health and of the members, in their order."""

    def __init__(self, proxy: Proxy, transport: str) -> None:
        files = proxy.credentials
        url = (f"norikvs://{proxy.address}?shards={proxy.shards}&transport={transport}"
               f"&tls_ca={files['ca']}&tls_cert={files['certificate']}&tls_key={files['key']}")
        super().__init__(NORIKV, "watch", "--json", "--url", url, "--token", TOKEN)
        self.transport = transport
        self.events: list[str] = []
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        health = "unknown"
        for event in map(json.loads, self.process.stdout):
            if event["event"] == "member":
                self.events.append(f"{event['member']['id']} {event['change']}")
            elif event["nodes"][0]["health"] != health:
                health = event["nodes"][0]["health"]
                self.events.append(health)

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self._reader.join()
        super().__exit__()


class Subscribers(Case):
    def check_events(self, subscribers: list[Subscriber], expected: list[str]) -> None:
        with contextlib.suppress(AssertionError):  # The comparison shows what is missing.
            wait_until(lambda: all(len(each.events) >= len(expected) for each in subscribers), expected[-1])
        for each in subscribers:
            self.assertEqual(each.events, expected, each.transport)

    def check_outages(self, kind: type[Proxy], outage: list[str]) -> None:
        server = self.use(real_server(shards=1))
        proxy = self.use(kind(server))
        subscribers = [self.use(Subscriber(proxy, transport)) for transport in TRANSPORTS * CLIENTS_PER_TRANSPORT]
        expected = list(START)
        self.check_events(subscribers, expected)
        for _ in range(2):
            server.do("kill")
            time.sleep(OUTAGE_SECONDS)
            expected += outage
            self.check_events(subscribers, expected)
            server.do("restart")
            expected += RECOVERY
            self.check_events(subscribers, expected)

    def test_nginx(self) -> None:
        """behind nginx, each outage is one failure and one recovery, and the dead node is never up"""
        # nginx resets the open stream with an internal error, which does not make the node suspect.
        self.check_outages(Nginx, FAILURE)

    def test_haproxy(self) -> None:
        """behind HAProxy, each outage is one failure and one recovery, and the dead node is never up"""
        self.check_outages(Haproxy, ["suspect", *FAILURE])

    def test_envoy(self) -> None:
        """behind Envoy, each outage is one failure and one recovery, and the dead node is never up"""
        self.check_outages(Envoy, FAILURE)


if __name__ == "__main__":
    main()

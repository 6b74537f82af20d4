"""The limits that deploy/envoy.yaml raises, with the real server. Each test exceeds one of Envoy's defaults."""

import contextlib
import os
import socket
import socketserver
import threading
import time
from typing import BinaryIO

from programs import PATIENCE, Caller, Case, Server, client, endpoint, main, real_server, wait_until
from proxies import Envoy

TRANSPORTS = os.environ.get("NORIKV_TEST_TRANSPORTS", "grpc").split()
HELD_KEY = "never-answered"
IN_FLIGHT = 1024  # The default of limits.in_flight_per_node.

# These are from RFC 9113.
PREFACE_BYTES, HEADER_BYTES = 24, 9
DATA, RST_STREAM = 0, 3


class Holder(socketserver.ThreadingTCPServer):
    """Forwards HTTP/2 to `node`, except for the messages that contain HELD_KEY. The node accepts those requests, and waits."""

    daemon_threads = True

    def __init__(self, node: Server) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.address, self.shards, self.node = f"127.0.0.1:{self.server_address[1]}", node.shards, node
        self.connections: list[set[bytes]] = []  # For each, the streams that are held and have not been reset.
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def held(self) -> int:
        return sum(map(len, self.connections))

    def finish_request(self, front: socket.socket, _address: object) -> None:
        with contextlib.suppress(OSError), socket.create_connection(endpoint(self.node.address)) as back:
            threading.Thread(target=self._forward_answers, args=[back, front], daemon=True).start()
            with front.makefile("rb") as requests:
                self._forward_requests(requests, back)

    def _forward_requests(self, requests: BinaryIO, back: socket.socket) -> None:
        held: set[bytes] = set()
        self.connections.append(held)
        back.sendall(requests.read(PREFACE_BYTES))
        while len(header := requests.read(HEADER_BYTES)) == HEADER_BYTES:
            payload, kind, stream = requests.read(int.from_bytes(header[:3], "big")), header[3], header[5:]
            if kind == DATA and HELD_KEY.encode() in payload:
                held.add(stream)
            elif kind == RST_STREAM:
                held.discard(stream)
            if stream not in held:
                back.sendall(header + payload)

    @staticmethod
    def _forward_answers(back: socket.socket, front: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := back.recv(65536):
                front.sendall(data)
            front.shutdown(socket.SHUT_RDWR)

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class Limits(Case):
    def setUp(self) -> None:
        Envoy.require()

    def start(self, changes: dict[str, str] | None = None) -> None:
        self.holder = self.use(Holder(self.use(real_server(shards=1))))
        self.proxy = self.use(Envoy(self.holder, changes))

    def client(self, transport: str) -> Caller:
        """Its numbers of requests and resets are exact: it sends no read again, and leaves none running to open a shard."""
        url = f"norikvs://{self.proxy.address}?shards=1&pin_shards=true"
        options = {"transport": transport, "seconds": PATIENCE, "attempts": "patient"}
        caller = self.use(client(self.proxy, url=url, **options, **self.proxy.credentials))
        self.expect(caller.call("get", "key"), "ok")
        wait_until(lambda: caller.call("streams").text != "0", "the topology stream is open")
        return caller

    def hold(self, caller: Caller, count: int) -> None:
        """Returns when that many more reads have passed Envoy."""
        expected = self.holder.held() + count
        for _ in range(count):
            caller.start("get", HELD_KEY)
        wait_until(lambda: self.holder.held() == expected, f"{expected} reads are held", 15)

    def await_resets(self, caller: Caller) -> None:
        """A client postpones its resets until a later request is answered."""
        self.expect(caller.call("put", "key", "value"), "ok")
        wait_until(lambda: self.holder.held() == 0, "all held reads are reset", 15)

    def check_undisturbed(self, caller: Caller) -> None:
        """The client's first topology stream is still open, so neither it nor Envoy has lost a connection."""
        self.expect(caller.call("put", "key", "value"), "ok")
        self.assertEqual(caller.call("streams").text, "1")
        self.assertEqual(len(self.holder.connections), 1)

    def test_duration(self) -> None:
        """the topology stream outlasts Envoy's default timeout, for which the test waits"""
        self.start()
        callers = [self.client(transport) for transport in TRANSPORTS]
        time.sleep(15 + 2)  # The client needs a moment to open the next stream.
        for caller in callers:
            self.check_undisturbed(caller)

    def test_streams(self) -> None:
        """a client can have all its requests in flight beside its topology stream"""
        self.start()
        for transport in TRANSPORTS:
            self.hold(self.client(transport), IN_FLIGHT)

    def test_shared_requests(self) -> None:
        """puts succeed while two clients together have more than 1,024 reads in flight"""
        self.start()
        callers = [self.client(transport) for transport in (TRANSPORTS[0], TRANSPORTS[-1])]
        for caller in callers:
            self.hold(caller, 600)
        for caller in callers:
            self.check_undisturbed(caller)

    def test_burst_of_resets(self) -> None:
        """2,000 resets at once, which are nearly all of a client's requests, cost no connection"""
        self.start()
        for transport in TRANSPORTS:
            caller = self.client(transport)
            for _ in range(2):
                self.hold(caller, 1000)
                caller.call("cancel_gets")
            self.await_resets(caller)
            self.check_undisturbed(caller)

    def test_rate_of_resets(self) -> None:
        """Envoy's allowance of resets, which is made small here, is full again after a second"""
        self.start({"stream_reset_burst: 100000": "stream_reset_burst: 300"})
        caller = self.client(TRANSPORTS[0])
        for _ in range(2):
            time.sleep(1)
            self.hold(caller, 290)
            caller.call("cancel_gets")
            self.await_resets(caller)
        self.check_undisturbed(caller)


if __name__ == "__main__":
    main()

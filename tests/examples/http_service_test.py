"""examples/http_service, as its callers see it. The server is `norikv serve`."""

import contextlib
import os
import re
import signal
import socket
import subprocess
from collections.abc import Iterator
from typing import BinaryIO

from http_service import PROGRAM, HttpService
from programs import BUILD, PATIENCE, Case, Imitation, endpoint, environment, listens, main, wait_until


def request(method: str, path: str, body: str = "") -> bytes:
    return f"{method} {path} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


def statuses(answers: bytes) -> list[int]:
    return [int(status) for status in re.findall(rb"HTTP/1.1 (\d+)", answers)]


def next_event(stream: BinaryIO) -> bytes:
    return next(line for line in stream if line.startswith(b"data:"))


class Service(Case):
    def setUp(self) -> None:
        self.server = self.use(Imitation())
        self.url = f"norikv://{self.server.address}?shards={self.server.shards}"
        self.service = self.use(HttpService(self.url))

    def connect(self, sent: bytes) -> socket.socket:
        """Returns when the service has read the bytes, which later requests on other connections prove."""
        caller = self.use(socket.create_connection(endpoint(self.service.address), PATIENCE))
        caller.sendall(sent)
        self.service.call("GET", "/ready")
        return caller

    def answers(self, caller: socket.socket) -> BinaryIO:
        return self.use(caller.makefile("rb"))

    @contextlib.contextmanager
    def frozen_server(self) -> Iterator[None]:
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(self.server.process.pid, os.WUNTRACED)
            yield
        finally:
            self.server.process.send_signal(signal.SIGCONT)

    def test_keys(self) -> None:
        """a value is stored, copied, read and removed"""
        value = bytes(range(256)) * 100
        self.assertEqual(self.service.call("PUT", "/keys/a", value), (204, b""))
        self.assertEqual(self.service.call("POST", "/keys/b", b"a"), (204, b""))
        self.assertEqual(self.service.call("GET", "/keys/b?ignored"), (200, value))
        self.assertEqual(self.service.call("DELETE", "/keys/a"), (204, b""))
        self.assertEqual(self.service.call("GET", "/keys/a"), (404, b"no such key\n"))

    def test_wrong_requests(self) -> None:
        """wrong requests that are sent together get their statuses in order"""
        caller = self.connect(request("GET", "/keys/" + "k" * 2000) + request("GET", "/other") + request("HEAD", "/keys/a") +
                              request("PUT", "/keys/a", "x" * 200_000) + b"not HTTP\r\n")
        self.assertEqual(statuses(self.answers(caller).read()), [400, 404, 405, 413, 400])

    def test_long_path(self) -> None:
        """a path that is too long is refused, although llhttp has no limit of its own"""
        self.assertEqual(self.service.call("GET", "/ready?" + "x" * 70_000)[0], 414)

    def test_outage(self) -> None:
        """readiness and the stream of members show an outage, also after another stream's caller has left"""
        self.connect(request("GET", "/members")).close()
        stream = self.answers(self.connect(request("GET", "/members")))
        self.assertEqual(next_event(stream), b"data: node0 joined\n")
        self.assertEqual(self.service.call("GET", "/ready")[0], 200)
        self.server.process.kill()
        self.assertEqual(next_event(stream), b"data: node0 failed\n")
        self.assertEqual(self.service.call("GET", "/ready")[0], 503)

    def test_caller_leaves(self) -> None:
        """a handler does not take its second step after its caller has left"""
        self.assertEqual(self.service.call("PUT", "/keys/a", b"value")[0], 204)
        with self.frozen_server():
            caller = self.connect(request("POST", "/keys/b", "a"))
            caller.shutdown(socket.SHUT_WR)
            self.assertEqual(self.answers(caller).read(), b"")
        for _ in range(2):  # by then the first copy would have ended too
            self.assertEqual(self.service.call("POST", "/keys/c", b"a")[0], 204)
        self.assertEqual(self.service.call("GET", "/keys/b")[0], 404)

    def test_shutdown(self) -> None:
        """SIGTERM ends streams and idle connections, finishes the requests that have begun, and leaves a clean loop"""
        self.assertEqual(self.service.call("PUT", "/keys/a", b"value")[0], 204)
        idle, stream = self.connect(b""), self.connect(request("GET", "/members"))
        upload = self.connect(request("PUT", "/keys/c", "12")[:-1])
        with self.frozen_server():
            copy = self.connect(request("POST", "/keys/b", "a"))
            self.service.process.terminate()
            wait_until(lambda: not listens(self.service.address), "the port is closed")
        upload.sendall(b"2")
        self.assertEqual([statuses(self.answers(caller).read()) for caller in (idle, stream, upload, copy)],
                         [[], [200], [204], [204]])
        self.assertEqual(self.service.process.wait(PATIENCE), 0, self.service.log())

    def test_exception(self) -> None:
        """an exception in a handler is logged and answered with 500, and the service continues"""
        service = self.use(HttpService(self.url, BUILD / "tests" / "examples" / "throwing_service"))
        self.assertEqual([service.call("GET", path)[0] for path in ("/error", "/number")], [500, 500])
        self.assertIn("GET /error: the handler is broken\nGET /number: unknown exception\n", service.log())

    def test_failed_start(self) -> None:
        """a missing URL, a wrong port and a port in use each end the program with a message"""
        taken = str(endpoint(self.service.address)[1])
        for url, port, code, message in [("", "0", 1, "NORIKV_URL"), (self.url, "70000", 2, "usage"), (self.url, taken, 1, "in use")]:
            done = subprocess.run([PROGRAM, port], env=environment(NORIKV_URL=url), capture_output=True, text=True,
                                  timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(message, done.stderr)


if __name__ == "__main__":
    main()

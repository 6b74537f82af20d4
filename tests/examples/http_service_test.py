"""examples/http_service, as its callers see it. The server is `norikv serve`."""

import contextlib
import http.client
import itertools
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

from http_service import PROGRAM, HttpService
from programs import BUILD, NORIKV, PATIENCE, Case, Imitation, endpoint, environment, listens, main, wait_until
from proxies import reserved_address

# Apart from the places of its files, nginx has its default settings.
NGINX = """
daemon off; master_process off; pid pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  server {{ listen {front}; location / {{ proxy_pass http://{back}; }} }}
}}
"""


def request(method: str, path: str, body: str = "") -> bytes:
    return f"{method} {path} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


LAST_REQUEST = b"GET /other HTTP/1.1\r\nConnection: close\r\n\r\n"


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

    def exchange(self, *parts: bytes) -> bytes:
        """Lets the service read each part by itself, and returns all that it sends until it closes the connection."""
        caller = self.connect(b"")
        caller.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for part in parts:
            caller.sendall(part)
            self.service.call("GET", "/ready")
        return self.answers(caller).read()

    def start_nginx(self) -> str:
        """Returns its address."""
        program = shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")
        if not program:
            self.skipTest("nginx is not installed")
        folder = Path(self.use(tempfile.TemporaryDirectory()))
        address = self.use(reserved_address())
        (folder / "config").write_text(NGINX.format(front=address, back=self.service.address))
        nginx = self.use(subprocess.Popen([program, "-p", folder, "-c", "config", "-e", "stderr"]))
        self.addCleanup(nginx.kill)
        wait_until(lambda: listens(address), "nginx listens")
        return address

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

    def test_encoded_keys(self) -> None:
        """the key in a path is percent-decoded once, and the query is no part of it"""
        keys = {"user%3Aalice": "user:alice", "a%20b+c": "a b+c", "%c3%A4": "ä", "a%2Fb/c": "a/b/c", "%2541": "%41",
                "a%3Fb?c=%zz": "a?b", "http://a/b": "http://a/b"}
        for encoded, key in keys.items():
            with self.subTest(encoded):
                self.assertEqual(self.service.call("PUT", f"/keys/{encoded}", b"value")[0], 204)
                stored = subprocess.run([NORIKV, "get", key, "--url", self.url], env=environment(), capture_output=True,
                                        timeout=PATIENCE, check=False)
                self.assertEqual(stored.stdout.strip(), b"value")
                self.assertEqual(self.service.call("GET", f"/keys/{encoded}"), (200, b"value"))

    def test_binary_key(self) -> None:
        """an escape may stand for any byte, and the key in the body of a copy is not decoded"""
        self.assertEqual(self.service.call("PUT", "/keys/%00%ff%2541", b"value")[0], 204)
        self.assertEqual(self.service.call("POST", "/keys/copy", b"\x00\xff%41")[0], 204)

    def test_invalid_escapes(self) -> None:
        """a percent sign without two hexadecimal digits is refused"""
        for key in ("%", "a%4", "%4?1", "%zz", "%4z", "%-1", "%+1", "%%41"):
            with self.subTest(key):
                self.assertEqual(self.service.call("PUT", f"/keys/{key}", b"value")[0], 400)

    def test_head(self) -> None:
        """HEAD gets the status and the headers of GET, and no body"""
        self.assertEqual(self.service.call("PUT", "/keys/a", b"value")[0], 204)
        for path in ("/keys/a", "/keys/missing", "/ready", "/members", "/other"):
            with self.subTest(path):
                rest = f" {path} HTTP/1.1\r\nConnection: close\r\n\r\n".encode()
                lines = self.answers(self.connect(b"GET" + rest))
                head = b"".join(itertools.takewhile(bytes.strip, lines)) + b"\r\n"
                self.assertEqual(self.exchange(b"HEAD" + rest), head)

    def test_continue(self) -> None:
        """a caller that expects 100 gets it once before it sends the body, however the header is written or split"""
        start, end = b"PUT /keys/a HTTP/1.1\r\nContent-Length: 2\r\n", b"\r\n\r\n"
        for parts in ([b"Expect: 100-continue"], [b"Empty:\r\nEXPECT:100-Continue \r\nOther: x"], [b"Exp", b"ect: 100-", b"continue"]):
            with self.subTest(parts):
                answers = self.exchange(start, *parts, end, b"a", b"b" + request("GET", "/keys/a") + LAST_REQUEST)
                self.assertEqual(statuses(answers), [100, 204, 200, 404])

    def test_no_continue(self) -> None:
        """100 is sent neither for other headers, nor to HTTP/1.0, nor for the header of an earlier request"""
        for head in (b"HTTP/1.1\r\nOther: 100-continue", b"HTTP/1.1\r\nExpect:\r\nOther: 100-continue",
                     b"HTTP/1.0\r\nConnection: keep-alive\r\nExpect: 100-continue"):
            with self.subTest(head):
                answers = self.exchange(b"PUT /keys/a " + head + b"\r\nContent-Length: 1\r\n\r\n", b"a" + LAST_REQUEST)
                self.assertEqual(statuses(answers), [204, 404])
        earlier = b"GET /ready HTTP/1.1\r\nExpect: 100-continue\r\n\r\n"
        answers = self.exchange(earlier, request("PUT", "/keys/a", "a")[:-1], b"a" + LAST_REQUEST)
        self.assertEqual(statuses(answers), [200, 204, 404])

    def test_space_before_colon(self) -> None:
        """white space in the name of a header is refused, and ends the connection"""
        for header in (b"Content-Length : 0", b"Connection : close", b"Other : x", b"Other\t: x", b"An other: x"):
            with self.subTest(header):
                self.assertEqual(statuses(self.exchange(b"GET /ready HTTP/1.1\r\n" + header + b"\r\n\r\n" + LAST_REQUEST)), [400])

    def test_rest_of_malformed_request(self) -> None:
        """a caller can finish sending a malformed request, and then read the refusal"""
        self.assertEqual(statuses(self.exchange(b"PUT /keys/a HTTP/1.1\r\nOther : x\r\n", b"More: x\r\n", b"\r\n")), [400])

    def test_absolute_target(self) -> None:
        """of a target with a scheme and a host, only the path counts"""
        self.assertEqual(self.service.call("PUT", "/keys/a", b"value")[0], 204)
        self.assertEqual(self.service.call("GET", "http://service/keys/%61?b=/c"), (200, b"value"))
        self.assertEqual(self.service.call("GET", "HTTP://[::1]:80/keys/a"), (200, b"value"))
        for target in ("http://service", "http://service?/ready"):
            self.assertEqual(self.service.call("GET", target), (404, b"no such path\n"))

    def test_events_behind_nginx(self) -> None:
        """nginx passes an event on without waiting for more"""
        caller = self.use(socket.create_connection(endpoint(self.start_nginx()), PATIENCE))
        caller.sendall(b"GET /members HTTP/1.0\r\n\r\n")
        self.assertEqual(next_event(self.answers(caller)), b"data: node0 joined\n")

    def test_chunked_events(self) -> None:
        """with HTTP/1.1 each event is a chunk, and a shutdown ends the stream with the last chunk"""
        response = self.use(http.client.HTTPResponse(self.connect(request("GET", "/members"))))
        response.begin()
        self.assertEqual(response.getheader("Transfer-Encoding"), "chunked")
        self.assertEqual(response.read1(), b"data: node0 joined\n\n")
        self.service.process.terminate()
        self.assertEqual(response.read(), b"")

    def test_events_without_chunks(self) -> None:
        """HTTP/1.0 has no chunks, so it gets the events as they are"""
        stream = self.answers(self.connect(b"GET /members HTTP/1.0\r\n\r\n"))
        self.assertNotIn(b"chunked", b"".join(itertools.takewhile(bytes.strip, stream)))
        self.assertEqual(stream.readline(), b"data: node0 joined\n")
        self.service.process.terminate()
        self.assertEqual(stream.read(), b"\n")

    def test_partial_put(self) -> None:
        """a PUT with Content-Range is refused and stores nothing, however the header is written or split"""
        self.assertEqual(self.service.call("PUT", "/keys/a", b"abc")[0], 204)
        start, end = b"PUT /keys/a HTTP/1.1\r\nContent-Length: 3\r\n", b"\r\n\r\ndef"
        for parts in ([b"Content-Range: bytes 3-5/6"], [b"CONTENT-", b"range:bytes 3-5/*\r\nOther: x"]):
            with self.subTest(parts):
                answers = self.exchange(start, *parts, end + request("PUT", "/keys/b", "b") + LAST_REQUEST)
                self.assertEqual(statuses(answers), [400, 204, 404])
                self.assertEqual(self.service.call("GET", "/keys/a"), (200, b"abc"))
        self.assertEqual(statuses(self.exchange(start + b"Content-Ranges: content-range:" + end + LAST_REQUEST)), [204, 404])

    def test_quiet_stream(self) -> None:
        """a quiet stream gets a comment before nginx would end it, for which the test waits 15 s"""
        caller = self.connect(request("GET", "/members"))
        caller.settimeout(60)  # nginx's proxy_read_timeout
        stream = self.answers(caller)
        next_event(stream)
        self.assertEqual(stream.read(11), b"\n\r\n3\r\n:\n\n\r\n")

    def test_wrong_requests(self) -> None:
        """wrong requests that are sent together get their statuses in order"""
        caller = self.connect(request("GET", "/keys/" + "k" * 2000) + request("GET", "/other") + request("PATCH", "/keys/a") +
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

    def test_second_signal(self) -> None:
        """a signal that arrives twice counts once, and a later one ends the process"""
        upload = self.connect(request("PUT", "/keys/c", "12")[:-1])
        self.assertEqual(self.service.call("GET", "/keys/c")[0], 404)  # The service has read the upload's start by now.
        # The two signals differ and arrive together, so that neither the kernel nor a slow machine changes the case.
        for number in (signal.SIGSTOP, signal.SIGTERM, signal.SIGINT, signal.SIGCONT):
            self.service.process.send_signal(number)
        wait_until(lambda: not listens(self.service.address), "the port is closed")
        with self.assertRaises(subprocess.TimeoutExpired):
            self.service.process.wait(0.6)
        self.service.process.terminate()
        self.assertEqual(self.service.process.wait(PATIENCE), -signal.SIGTERM)
        upload.close()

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

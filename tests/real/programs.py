"""The servers and clients that the tests of this folder start. Each is a context manager."""

import contextlib
import fcntl
import itertools
import os
import re
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest
from collections import Counter, namedtuple
from concurrent.futures import Future
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

BUILD = Path(os.environ.get("NORIKV_TEST_BUILD", ROOT / "build"))
NORIKV = BUILD / "src" / "cli" / "norikv"
TRANSPORT = os.environ.get("NORIKV_TEST_TRANSPORT", "grpc")
PATIENCE = 60  # seconds; only a hang takes that long
KEY_OF_SHARD_1 = "a"  # with 2 shards
PROXY_FILES = {"nginx": "nginx.conf", "haproxy": "haproxy-tls.cfg", "envoy": "envoy.yaml"}  # in deploy/

# verdict: "ok", "failed" (certainly not applied) or "unknown". text: the value that was read, or the error.
Outcome = namedtuple("Outcome", "verdict text")

main = report.main


def environment(**variables):
    """Without the user's nodes, tokens and HTTP proxies, and without gRPC's CA file, which would override SSL_CERT_FILE."""
    return {name: value for name, value in os.environ.items()
            if not name.startswith(("NORIKV_", "GRPC_DEFAULT_SSL_ROOTS")) and not name.lower().endswith("_proxy")} | variables


def wait_until(condition, what, seconds=PATIENCE):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.02)


def replaced(configuration: str, replacements: list[tuple[str, object]]) -> str:
    for old, new in replacements:
        assert old in re.sub(r"(?m)^ *#.*", "", configuration), f"the configuration has no {old!r} outside its comments"
        configuration = configuration.replace(old, str(new))
    return configuration


def documented(language: str, replacements: list[tuple[str, object]]) -> str:
    """The configuration that docs/deployment.md links to or shows, with each (old, new) replaced."""
    if language in PROXY_FILES:
        return replaced((ROOT / "deploy" / PROXY_FILES[language]).read_text(), replacements)
    manual = (ROOT / "docs" / "deployment.md").read_text()
    return replaced(re.search(rf"```{language}\n(.*?)```", manual, re.DOTALL)[1], replacements)


def endpoint(address):
    host, port = address.split(":")
    return host, int(port)


def listens(address):
    with socket.socket() as probe:
        return probe.connect_ex(endpoint(address)) == 0


class Case(unittest.TestCase):
    maxDiff = None

    def use(self, manager):
        """Enters it until the test ends."""
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        return stack.enter_context(manager)

    def expect(self, outcome, verdict, pattern=""):
        self.assertEqual(outcome.verdict, verdict, outcome.text)
        self.assertRegex(outcome.text, pattern or "^")


class Program(contextlib.AbstractContextManager):
    """A process that reads lines, and ends when its input does."""

    def __init__(self, *command, **variables):
        self.process = subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        env=environment(**variables), start_new_session=True)

    def send(self, *words):
        print(*words, file=self.process.stdin, flush=True)

    def __exit__(self, *_):
        with self.process:
            self.process.stdin.close()
            try:
                self.process.wait(PATIENCE)
            finally:
                self.process.kill()


class ServerError(Exception):
    pass


class Server(Program):
    """norikv::testing::Server, through host.cpp."""

    def __init__(self, shards=4, program="", start_ms=PATIENCE * 1000, stop_ms=PATIENCE * 1000, **variables):
        super().__init__(BUILD / "tests" / "real" / "host", shards, start_ms, stop_ms, program, **variables)
        try:
            self._read_state()
        except ServerError:
            self.__exit__()
            raise

    def _read_state(self):
        line = self.process.stdout.readline().strip()
        if not line.startswith("ok "):
            raise ServerError(line)
        _, pid, self.address, self.http_address, shards, folder = line.split(" ", 5)
        self.pid, self.shards, self.folder = int(pid), int(shards), Path(folder)

    def do(self, *commands):
        for command in commands:
            self.send(command)
            self._read_state()

    def log(self):
        return (self.folder / "server.log").read_text(errors="replace")

    def openings(self):
        """How often the server has begun to open each shard other than 0 since its last start."""
        return dict(Counter(map(int, re.findall(r"Creating shard ([1-9]\d*)", self.log()))))

    def await_open(self, shard):
        wait_until(lambda: f"Shard {shard} created" in self.log(), f"shard {shard} is open")

    @contextlib.contextmanager
    def slow_opening(self, shard):
        """The server can't finish opening the shard before the block ends, and serves everything else.

        A lease on a file makes other processes wait in open(), for up to 45 s. Writing a log that takes seconds to replay
        would take minutes.
        """
        logs = list(self.folder.glob(f"data/**/shard-{shard}/**/*.wal"))
        assert logs, f"shard {shard} has no log"
        with contextlib.ExitStack() as files:
            for log in logs:
                file = files.enter_context(log.open("rb"))
                fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # the default, SIGIO, would end this process
                fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            yield
            assert shard in self.openings() and f"Shard {shard} created" not in self.log(), "no opening was delayed"


def real_server(shards=4):
    if not os.environ.get("NORIKV_SERVER"):
        raise unittest.SkipTest("NORIKV_SERVER is not set")
    return Server(shards, os.environ["NORIKV_SERVER"])


@contextlib.contextmanager
def killed_server():
    """A real server that was killed and restarted. KEY_OF_SHARD_1 has the value "kept", and its shard is not open."""
    with real_server(shards=2) as server:
        with client(server) as writer:
            for _ in range(2):  # the kill may lose the last write
                assert writer.call("put", KEY_OF_SHARD_1, "kept").verdict == "ok"
        server.do("restart")
        yield server


class Imitation(Program):
    """`norikv serve`, with the commit times of the real server."""

    shards = 2

    def __init__(self):
        super().__init__(NORIKV, "serve", "--port", 0, "--shards", self.shards, "--commit-delay", "--until-stdin-closes")
        self.address = self.process.stdout.readline().strip().removeprefix("listening ")


class Caller(Program):
    """A program with the protocol of caller.cpp. Any thread may call."""

    def __init__(self, *command, **variables):
        super().__init__(*command, **variables)
        self._pending, self._ids, self._lock = {}, itertools.count(), threading.Lock()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            number, verdict, text = line.rstrip("\n").split(" ", 2)
            self._pending.pop(int(number)).set_result(Outcome(verdict, text))

    def start(self, *words):
        with self._lock:
            number = next(self._ids)
            future = self._pending[number] = Future()
            self.send(number, *words)
        return future

    def call(self, *words):
        return self.start(*words).result(PATIENCE)

    def __exit__(self, *_):
        self.process.stdin.close()
        self._reader.join(PATIENCE)
        super().__exit__()
        assert self.process.returncode == 0, f"the client ended with {self.process.returncode}"


def client(target, variables=None, program="caller", **options):
    """The library as a client of a server or proxy. caller.cpp lists the options."""
    options = {"node": target.address, "shards": target.shards, "transport": TRANSPORT} | options
    return Caller(BUILD / "tests" / "real" / program, *itertools.chain(*options.items()), **(variables or {}))

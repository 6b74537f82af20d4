#!/usr/bin/env python3
"""The command `norikv` as its users meet it: exit codes, every byte of stdout, one line of stderr.

usage: end_to_end.py NORIKV DATA-DIRECTORY [unittest's arguments]
"""

import contextlib
import json
import os
import pty
import queue
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import tty
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import report  # noqa: E402
from lateness import Lateness  # noqa: E402

norikv = None
data = None

# Far longer than any step takes; a test that reaches this limit fails.
LIMIT = 20

TIMEOUT_FACTOR = int(os.environ.get("NORIKV_TEST_TIMEOUT_FACTOR", "1"))

# In a slow build, a healthy node can miss the 2 s that `status` waits by default. The command uses its whole timeout if
# the cluster is unhealthy, so that timeout must stay below LIMIT.
STATUS_TIMEOUT = ("--timeout", f"{LIMIT // 2}s") if TIMEOUT_FACTOR > 1 else ()

# The build says whether it has h2, because a command that refuses h2 may be broken.
TRANSPORTS = ("grpc",) if os.environ.get("NORIKV_TEST_WITHOUT_H2") else ("grpc", "h2")


def scaled_timeout(milliseconds):
    """The flag --timeout, for a test that expects the error to name a cause.

    The error names none if the timeout passes before the first attempt. That timeout includes the start of gRPC, which
    a sanitizer slows down.
    """
    return "--timeout", f"{milliseconds * TIMEOUT_FACTOR}ms"


def environment(variables):
    clean = {name: value for name, value in os.environ.items() if not name.startswith("NORIKV_") or name.endswith("_REPORT")}
    return clean | variables


def run(*arguments, stdin=b"", stdout=subprocess.PIPE, **variables):
    """One run of the command: (exit code, stdout, stderr)."""
    done = subprocess.run([norikv, *arguments], input=stdin, stdout=stdout, stderr=subprocess.PIPE,
                          env=environment(variables), timeout=LIMIT)
    return done.returncode, done.stdout, done.stderr.decode()


class Running:
    """A command that runs until it is stopped; its lines are read as they arrive."""

    def __init__(self, *arguments, **variables):
        self.process = subprocess.Popen([norikv, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, text=True, env=environment(variables))
        self.lines = queue.Queue()
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.lines.put(line)
        self.lines.put(None)

    def line(self):
        """The next line of stdout without its newline; None at the end."""
        line = self.lines.get(timeout=LIMIT)
        return None if line is None else line.removesuffix("\n")

    def line_with(self, text):
        """The next line that contains a text."""
        while (line := self.line()) is not None:
            if text in line:
                return line
        raise AssertionError(f"stdout ended without {text!r}: {self.process.stderr.read()}")

    def end(self, with_signal):
        """Sends a signal: (exit code, seconds until it had ended, stderr)."""
        start = time.monotonic()
        self.process.send_signal(with_signal)
        code = self.process.wait(timeout=LIMIT)
        seconds = time.monotonic() - start
        self.reader.join(timeout=LIMIT)
        return code, seconds, self.process.stderr.read()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        self.reader.join(timeout=LIMIT)
        self.process.stdout.close()
        self.process.stderr.close()


@contextlib.contextmanager
def serving(*arguments, shards=4, nodes=1):
    """A cluster of its own: its addresses, as one text for --nodes."""
    with Running("serve", "--port", "0", "--shards", str(shards), "--nodes", str(nodes), *arguments) as server:
        addresses = []
        for _ in range(nodes):
            line = server.line()
            if line is None or not line.startswith("listening 127.0.0.1:"):
                raise AssertionError(f"serve said {line!r} and {server.process.stderr.read()!r}")
            addresses.append(line.removeprefix("listening "))
        server.addresses = addresses
        server.options = ["--nodes", ",".join(addresses), "--shards", str(shards)]
        yield server


def free_port(count=1):
    """The first of several consecutive ports that are currently free."""
    for _ in range(100):
        with contextlib.ExitStack() as stack:
            first = stack.enter_context(socket.socket())
            first.bind(("127.0.0.1", 0))
            port = first.getsockname()[1]
            try:
                for more in range(port + 1, port + count):
                    stack.enter_context(socket.socket()).bind(("127.0.0.1", more))
            except (OSError, OverflowError):
                continue
            return port
    raise AssertionError("no free ports")


class Case(unittest.TestCase):
    def assert_run(self, expected, *arguments, **keywords):
        """A run that succeeds, with exactly this on stdout and nothing on stderr."""
        self.assertEqual(run(*arguments, **keywords), (0, expected, ""))

    def assert_failure(self, code, text, *arguments, **keywords):
        """A run that fails with this exit code, nothing on stdout and one line on stderr, which holds a text."""
        actual, stdout, stderr = run(*arguments, **keywords)
        self.assertEqual((actual, stdout or b""), (code, b""), stderr)
        self.assertRegex(stderr, r"\Anorikv: [^\n]+\n\Z")
        self.assertIn(text, stderr)
        return stderr


class Shard(Case):
    def vectors(self):
        found = []
        for name in ("hash_vectors.txt", "rounding_vectors.txt"):
            for line in (data / name).read_text().splitlines():
                if line and not line.startswith("#"):
                    key, key_hash, shards, shard = line.split()[:4]
                    found.append(("" if key == "-" else key, key_hash, shards, shard))
        self.assertGreater(len(found), 40)
        return found

    def test_hex(self):
        """`shard --hex` agrees with every vector of the contract"""
        vectors = self.vectors()
        for shards in sorted({vector[2] for vector in vectors}):
            some = [vector for vector in vectors if vector[2] == shards]
            expected = "".join(f"{key} {key_hash} {shard}\n" for key, key_hash, _, shard in some)
            with self.subTest(shards=shards):
                self.assert_run(expected.encode(), "shard", "--hex", "--shards", shards, *[vector[0] for vector in some])

    def test_text(self):
        """`shard` agrees with every vector whose key can be written on a command line"""
        seen = 0
        for key_hex, key_hash, shards, shard in self.vectors():
            key = bytes.fromhex(key_hex)
            if b"\0" in key:
                continue
            seen += 1
            with self.subTest(key=key_hex, shards=shards):
                code, stdout, stderr = run("shard", "--shards", shards, "--", key)
                line = re.sub(rb"\\x(..)", lambda escape: bytes([int(escape[1], 16)]), stdout)
                self.assertEqual((code, line, stderr), (0, key + f" {key_hash} {shard}\n".encode(), ""))
        self.assertGreater(seen, 40)

    def test_one_line_for_each_key(self) -> None:
        """no key adds a row to the output of `shard`"""
        self.assertRegex(run("shard", "--shards=4", "a\nb")[1], rb"\Aa\\x0ab \d+ \d\n\Z")

    def test_number(self):
        """`shard` needs the number of shards"""
        self.assert_failure(2, "--shards or NORIKV_SHARDS", "shard", "hello")
        self.assert_run(b"hello 2794345569481354659 118\n", "shard", "hello", NORIKV_SHARDS="256")

    def test_json(self):
        """`shard --json` prints one object per key"""
        code, stdout, stderr = run("shard", "--shards=1024", "--json", "hello", b"\xff")
        self.assertEqual((code, stderr), (0, ""))
        self.assertEqual([json.loads(line) for line in stdout.splitlines()],
                         [{"key": "hello", "hash": "2794345569481354659", "shard": 309},
                          {"key_base64": "/w==", "hash": "10764519495013463364", "shard": 371}])
        self.assert_run(b'{"key_hex":"FF","hash":"10764519495013463364","shard":371}\n', "shard", "--shards=1024", "--hex", "FF", "--json")


class Usage(Case):
    def test_usage_errors(self):
        """wrong usage ends with 2 and one line that names what is wrong"""
        cases = {
            "name a command": [],
            'the given word is not a command': ["frob"],
            "write it after the command": ["--dry-run", "import", "-"],
            "KEY is required": ["get"],
            "--token-in-plaintext: this option takes no value": ["--token-in-plaintext=false", "shard", "k", "--shards=4"],
            "--hex: this option takes no value": ["shard", "--shards=4", "--hex=no", "ab"],
            "VALUE is required": ["put", "k"],
            'argument 4 is not expected': ["put", "k", "v", "w"],
            'argument 3 is not expected': ["get", "k", "--bogus"],
            '--ttl: the value has no unit: write a number and its unit, such as 500ms': ["put", "k", "v", "--ttl", "30"],
            '--if-version: the value is not a version: write TERM:INDEX': ["put", "k", "v", "--if-version", "7"],
            "--idempotency-key": ["put", "k", "v", "--idempotency-key", ""],
            "use one of lease, linearizable, stale, bounded": ["get", "k", "--consistency", "strong"],
            '--timeout: the value has no unit': ["get", "k", "--timeout", "5"],
            "leave it out": ["get", "k", "--shards", "auto"],
            '--shards: the value': ["get", "k", "--shards", "0"],
            '--hex: "abc" has an odd number of digits': ["shard", "--shards=4", "--hex", "abc"],
            '--hex: "zz" is not hex': ["shard", "--shards=4", "--hex", "zz"],
            '--shards: the value is not a number from 1 to 1048576': ["serve", "--shards", "1048577"],
            '--nodes: the value': ["serve", "--nodes", "0"],
            '--port: the value': ["serve", "--port", "65536"],
            '--profile: the value is not a profile: use one of norikv, replicated': ["serve", "--profile", "raft"],
            "write serve --nodes N": ["--nodes", "127.0.0.1:1", "serve"],
        }
        for text, arguments in cases.items():
            with self.subTest(arguments=arguments):
                self.assert_failure(2, text, *arguments)

    def test_bad_ttls(self) -> None:
        """a time to live that is out of range ends with 2"""
        for text in ("0s", "-1s", "99999999999999999999d"):
            self.assert_failure(2, "--ttl: the value ", "put", "k", "v", "--ttl", text)

    def test_values_are_not_repeated(self) -> None:
        """no usage error repeats a value or a stray word, however plain it looks"""
        for secret in ("changeme", "483920174655"):
            for words in (["shard", "k", "--shards", secret], ["import", "--dry-run", "a.csv", secret], [secret],
                          ["import", "--dry-run", "-", "--timeout", secret], ["man", "--" + secret], ["completion", secret],
                          ["import", "--dry-run", "-", "--token", "Bearer", secret], ["--version=" + secret, "man"]):
                with self.subTest(words=words):
                    self.assertNotIn(secret, self.assert_failure(2, "", *words))
            self.assertNotIn(secret, self.assert_failure(2, "NORIKV_SHARDS", "shard", "k", NORIKV_SHARDS=secret))
        self.assert_failure(2, "argument 3 is not expected here", "import", "a.csv", "users.csv")

    def test_token_as_node(self) -> None:
        """a host name with a label of over 63 characters is refused, and so is a socket's path with parameters"""
        self.assertEqual(run("shard", "k", "--shards=4", "--url", f"{'a' * 63}.{'b' * 63}")[0], 0)
        self.assertNotIn("bbb", self.assert_failure(2, "not a host name", "shard", "k", "--shards=4", "--url", "a." + "b" * 64))
        with tempfile.TemporaryDirectory() as folder:
            node = f"unix:{folder}/x.sock?token=changeme"
            self.assertNotIn("changeme", self.assert_failure(2, "parameters", "get", "k", "--nodes", node, "--timeout", "100ms"))

    def test_bad_nodes(self):
        """an invalid list of nodes exits with 2, and the error names its source"""
        for nodes in ("", "host", "host:", "host:0", "host:65536", "host:x", ":7447", ",", "a:1,a:1", "[::1]", "[::1:7447",
                      "[::1]:x", "unix:"):
            with self.subTest(nodes=nodes):
                self.assert_failure(2, "--nodes", "get", "k", "--nodes", nodes)
        for command in (["get", "k"], ["status"]):
            self.assert_failure(2, "--nodes has an invalid address in entry 2: no port", *command, "--nodes", "127.0.0.1:1,host")

    def test_bad_variables(self):
        """a bad environment variable ends with 2, and is named with what is wrong in it"""
        self.assert_failure(2, "NORIKV_TOKEN: character 4 ", "get", "k", "--tls", NORIKV_TOKEN="sec\nret")
        self.assert_failure(2, "NORIKV_NODES", "get", "k", NORIKV_NODES="nonsense")
        self.assert_failure(2, 'NORIKV_SHARDS: the value', "get", "k", NORIKV_SHARDS="many")
        self.assert_failure(2, 'NORIKV_SHARDS: the value', "serve", NORIKV_SHARDS="0")

    def test_help(self):
        """help and version go to stdout and end with 0"""
        for arguments in (["--help"], ["-h"], ["--version"], *([command, "--help"] for command in
                          ("put", "get", "del", "status", "watch", "serve", "shard", "bench", "count-shards"))):
            with self.subTest(arguments=arguments):
                code, stdout, stderr = run(*arguments)
                self.assertEqual((code, stderr), (0, ""))
                self.assertTrue(stdout.endswith(b"\n"))
        self.assertRegex(run("--version")[1], rb"\Anorikv \d+\.\d+\.\d+\n\Z")

    def test_json_errors(self):
        """with --json an error is one object on stderr"""
        code, stdout, stderr = run("put", "--json", "k")
        self.assertEqual((code, stdout, stderr.count("\n")), (2, b"", 1))
        found = json.loads(stderr)
        self.assertEqual((found["error"], found["exit_code"]), ("usage", 2))
        self.assertIn("VALUE is required", found["message"])

    def test_full_disk(self):
        """a result that can't be written is an error"""
        with open("/dev/full", "wb") as full:
            self.assert_failure(4, "No space left", "shard", "--shards=4", "k", stdout=full)

    def test_missing_streams(self):
        """a closed stdin or stdout is an error; its number does not go to a descriptor of a library"""
        for closed, arguments, text in (("<&-", ["put", "k", "-"], "stdin"), (">&-", ["shard", "--shards=4", "k"], "stdout")):
            with self.subTest(closed=closed):
                done = subprocess.run(["sh", "-c", f'"$@" {closed}', "sh", norikv, *arguments], capture_output=True, text=True,
                                      timeout=LIMIT)
                self.assertEqual((done.returncode, done.stdout), (4, ""))
                self.assertRegex(done.stderr, rf"\Anorikv: can't [^\n]*{text}: Bad file descriptor\n\Z")

    def test_broken_pipe(self):
        """a closed output pipe does not crash the command"""
        keys = [f"key-{number}" for number in range(20000)]
        done = subprocess.run(["bash", "-c", '"$@" | head -c 1 >/dev/null; echo ${PIPESTATUS[0]}', "bash", norikv, "shard", "--shards=4", *keys],
                              capture_output=True, text=True, timeout=LIMIT)
        self.assertEqual(done.stdout, "4\n")
        self.assertEqual(done.stderr, "")


class Data(Case):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(serving())

    def norikv(self, *arguments):
        """The arguments of a command for this cluster."""
        return [*arguments[:1], *self.server.options, *arguments[1:]]

    def put(self, *arguments, **keywords):
        code, stdout, stderr = run(*self.norikv("put", *arguments), **keywords)
        self.assertEqual((code, stderr), (0, ""))
        self.assertRegex(stdout, rb"\A\d+:\d+\n\Z")
        return stdout.decode().strip()

    def version(self, key):
        code, stdout, stderr = run(*self.norikv("get", key, "--json"))
        self.assertEqual((code, stderr), (0, ""))
        return json.loads(stdout)["version"]

    def test_round_trip(self):
        """what put stored, get writes byte for byte, and del removes"""
        self.put("round trip", "a value\n")
        self.assert_run(b"a value\n", *self.norikv("get", "round trip"))
        self.assert_run(b"", *self.norikv("del", "round trip"))
        self.assert_failure(1, "the key does not exist", *self.norikv("get", "round trip"))

    def test_missing(self):
        """a missing key ends get with 1 and del with 0"""
        self.assert_failure(1, "the key does not exist", *self.norikv("get", "missing"))
        self.assert_run(b"", *self.norikv("del", "missing"))

    def test_option_order(self):
        """the options work before and after the command, and from the environment"""
        nodes, shards = self.server.options[1], self.server.options[3]
        self.put("order", "v")
        self.assert_run(b"v", "--nodes", nodes, "--shards", shards, "get", "order")
        self.assert_run(b"v", "get", "order", f"--nodes={nodes}", f"--shards={shards}")
        self.assert_run(b"v", "get", "order", NORIKV_NODES=nodes, NORIKV_SHARDS=shards)

    def test_odd_texts(self):
        """keys and values may be any text"""
        for text in (b"{}", b"[a,b]", b"++", b"=", b"put", b" ", b"\xff\xfe", b'{"a": [1, 2]}'):
            with self.subTest(text=text):
                self.put(text, text)
                self.assert_run(text, *self.norikv("get", text))
        self.put("--", "--key", "-value")
        self.assert_run(b"-value", *self.norikv("get", "--", "--key"))

    def test_empty(self):
        """an empty value is a value, and an empty key is a key"""
        self.put("", "")
        self.assert_run(b"", *self.norikv("get", ""))
        self.assert_run(b"", *self.norikv("del", ""))
        self.assert_failure(1, "the key does not exist", *self.norikv("get", ""))

    def test_stdin(self):
        """the value - is read from stdin, any bytes"""
        value = bytes(range(256)) * 16
        self.put("stdin", "-", stdin=value)
        self.assert_run(value, *self.norikv("get", "stdin"))

    def test_ambiguous_value(self):
        """after --, the value - is refused, and stdin and the old value stay as they are"""
        self.put("ambiguous", "old")
        for words in (["--", "ambiguous", "-"], ["ambiguous", "--", "-"]):
            self.assert_failure(2, "--literal to store it or --stdin", *self.norikv("put", *words), stdin=b"input")
        with tempfile.TemporaryFile() as lines:
            lines.write(b"the next line of a loop")
            lines.seek(0)
            subprocess.run([norikv, *self.norikv("put", "--", "ambiguous", "-")], stdin=lines, capture_output=True,
                           timeout=LIMIT)
            self.assertEqual(lines.read(), b"the next line of a loop")
        self.assert_run(b"old", *self.norikv("get", "ambiguous"))

    def test_explained_value(self):
        """--literal and --stdin say where the value is, and a key - needs neither"""
        for words, stdin, stored in ((["--literal", "--", "-", "-"], b"input", b"-"),
                                     (["--stdin", "--", "-", "-"], b"with a dash", b"with a dash"),
                                     (["--stdin", "--", "-"], b"without one", b"without one"),
                                     (["--", "-", "text"], b"input", b"text")):
            self.put(*words, stdin=stdin)
            self.assert_run(stored, *self.norikv("get", "--", "-"))

    def test_contradicting_value(self):
        """put needs exactly one source of its value"""
        for text, words in (("VALUE is required, or --stdin", ["k"]), ("give one of them", ["--stdin", "k", "v"]),
                            ("can't be combined", ["--stdin", "--literal", "k", "-"])):
            self.assert_failure(2, text, *self.norikv("put", *words))

    def test_ambiguous_file(self):
        """after --, the file - is refused"""
        for words in (["import"], ["verify"], ["get", "--keys"], ["del", "--keys"]):
            self.assert_failure(2, "write ./- for a file", *self.norikv(*words, "--", "-"))

    def test_limit_in_help(self):
        """the help of put names the largest entry that it stores"""
        limit = re.search(rb"VALUE +Up to (\d+) bytes together with KEY", run("help", "put")[1])
        self.assertIsNotNone(limit)
        value = b"v" * (int(limit[1]) - len("limit"))
        self.put("limit", "-", stdin=value)
        self.assert_failure(2, "--allow-large", *self.norikv("put", "limit", "-"), stdin=value + b"v")

    def test_largest_value(self):
        """stdin may bring 1 MiB and not a byte more, if large values are allowed"""
        value = b"\0" * (1024 * 1024)
        self.put("large", "-", "--allow-large", stdin=value)
        self.assert_run(value, *self.norikv("get", "large"))
        self.assert_failure(2, "larger than 1048576 bytes", *self.norikv("put", "large", "-"), stdin=value + b"\0")

    def test_large_entry(self):
        """key and value that a server could not read back are refused, and the line names the flag that allows them"""
        value = b"\0" * 131_062
        self.assert_failure(2, "--allow-large", *self.norikv("put", "k", "-"), stdin=value)
        self.put("k", "-", stdin=value[1:])
        self.put("k", "-", "--allow-large", stdin=value)

    def test_endless_stdin(self):
        """endless input on stdin is rejected"""
        with open("/dev/zero", "rb") as zeros:
            done = subprocess.run([norikv, *self.norikv("put", "endless", "-")], stdin=zeros, capture_output=True,
                                  timeout=LIMIT)
        self.assertEqual((done.returncode, done.stdout), (2, b""))

    def test_large_key(self):
        """a key may have 1024 bytes and not one more"""
        self.put("k" * 1024, "v")
        self.assert_failure(2, "1024", *self.norikv("get", "k" * 1025))
        self.assert_failure(2, "1024", *self.norikv("put", "k" * 1025, "v"))

    def test_terminal(self):
        """on a terminal get ends the value with a newline"""
        self.put("terminal", "v")
        controller, terminal = pty.openpty()
        try:
            code, _, stderr = run(*self.norikv("get", "terminal"), stdout=terminal)
            self.assertEqual((code, stderr), (0, ""))
            self.assertEqual(os.read(controller, 100), b"v\r\n")  # the terminal adds the carriage return
        finally:
            os.close(controller)
            os.close(terminal)

    def test_controls_on_terminal(self) -> None:
        """a terminal gets a value's control characters as text, apart from tabs and newlines; a pipe gets the bytes"""
        value = b"a\x1b[2J\r\xc2\x9b\x9b\n\t\\ \xc3\xa9"
        self.put("controls", "-", stdin=value)
        self.assert_run(value, *self.norikv("get", "controls"))
        controller, terminal = pty.openpty()
        self.addCleanup(os.close, controller)
        self.addCleanup(os.close, terminal)
        tty.setraw(terminal)
        self.assertEqual(run(*self.norikv("get", "controls"), stdout=terminal)[::2], (0, ""))
        self.assertEqual(os.read(controller, 100), rb"a\x1b[2J\x0d\xc2\x9b\x9b" + b"\n\t\\ \xc3\xa9\n")

    def test_compare_and_swap(self):
        """--if-version writes if the version is the key's, else ends with 1 and changes nothing"""
        self.put("cas", "one")
        version = self.version("cas")
        self.put("cas", "two", "--if-version", version)
        line = self.assert_failure(1, version, *self.norikv("put", "cas", "three", "--if-version", version))
        self.assertIn(self.version("cas"), line)
        self.assert_run(b"two", *self.norikv("get", "cas"))

    def test_compare_and_swap_json(self):
        """a mismatch in JSON has both versions"""
        self.put("cas json", "one")
        code, stdout, stderr = run(*self.norikv("put", "cas json", "two", "--if-version", "9:999", "--json"))
        self.assertEqual((code, stdout), (1, b""))
        found = json.loads(stderr)
        self.assertEqual((found["error"], found["exit_code"], found["expected"], found["actual"]),
                         ("precondition_failed", 1, "9:999", self.version("cas json")))

    def test_compare_and_swap_missing(self):
        """--if-version on a missing key ends with 1"""
        line = self.assert_failure(1, "--if-version", *self.norikv("put", "cas missing", "v", "--if-version", "0:1"))
        self.assertRegex(line, "key does not exist")
        self.assert_failure(1, "the key does not exist", *self.norikv("get", "cas missing"))

    def test_ttl(self):
        """--ttl ends the key; real time, because the server's clock counts"""
        self.put("long ttl", "v", "--ttl", "1h", "--unenforced")
        start = time.monotonic()
        self.put("ttl", "v", "--ttl", "700ms", "--unenforced")
        # On a slow machine the key may have expired before the first get.
        while (result := run(*self.norikv("get", "ttl"))) == (0, b"v", ""):
            self.assertLess(time.monotonic() - start, LIMIT)
            time.sleep(0.05)
        self.assertEqual(result, (1, b"", "norikv: the key does not exist\n"))
        self.assertGreaterEqual(time.monotonic() - start, 0.7)
        self.assert_run(b"v", *self.norikv("get", "long ttl"))

    def test_idempotency_key(self):
        """a repeated --idempotency-key is answered with the first version, and is an error for another value"""
        first = self.put("idempotent", "one", "--idempotency-key", "only once")
        self.assertEqual(self.put("idempotent", "one", "--idempotency-key", "only once"), first)
        code, _, stderr = run(*self.norikv("put", "idempotent", "two", "--idempotency-key", "only once"))
        self.assertEqual(code, 4)
        self.assertIn("may have been applied", stderr)
        self.assert_run(b"one", *self.norikv("get", "idempotent"))

    def test_consistency(self):
        """every consistency level reads"""
        self.put("consistent", "v")
        for level in ("lease", "linearizable", "stale", "bounded"):
            with self.subTest(level=level):
                self.assert_run(b"v", *self.norikv("get", "consistent", "--consistency", level))

    def test_json(self):
        """--json gives texts as they are and other bytes in base64"""
        version = json.loads(run(*self.norikv("put", "json", "caf\u00e9\n", "--json"))[1])["version"]
        self.assertRegex(version, r"\A\d+:\d+\Z")
        code, stdout, stderr = run(*self.norikv("get", "json", "--json"))
        self.assertEqual((code, stderr, stdout.count(b"\n")), (0, "", 1))
        self.assertEqual(json.loads(stdout), {"key": "json", "value": "caf\u00e9\n", "version": self.version("json")})
        self.put(b"\xff", "-", stdin=b"\x00\xff")
        found = json.loads(run(*self.norikv("get", b"\xff", "--json"))[1])
        self.assertEqual((found["key_base64"], found["value_base64"]), ("/w==", "AP8="))
        self.assertIn("version", json.loads(run(*self.norikv("del", "json", "--json"))[1]))

    def test_missing_json(self):
        """a missing key in JSON is an error object, and nothing on stdout"""
        code, stdout, stderr = run(*self.norikv("get", "missing json", "--json"))
        self.assertEqual((code, stdout), (1, b""))
        self.assertEqual(json.loads(stderr)["error"], "not_found")

    def test_cold_shards(self):
        """the first put of every shard succeeds, though a shard has no leader before its first touch"""
        with serving() as server:
            keys = {}
            for number in range(100):
                shard = run("shard", "--shards", "4", f"key-{number}")[1].split()[-1]
                keys.setdefault(shard, f"key-{number}")
            self.assertEqual(len(keys), 4)
            for key in keys.values():
                code, stdout, stderr = run("put", *server.options, key, "v")
                self.assertEqual((code, stderr), (0, ""))
                self.assertRegex(stdout, rb"\A\d+:\d+\n\Z")


class Unreachable(Case):
    def test_nothing_listens(self):
        """when nothing listens every command ends with 3 in its time, and the line names the option with the address"""
        nodes = f"127.0.0.1:{free_port()}"
        for command in (["put", "k", "v"], ["get", "k"], ["del", "k"]):
            with self.subTest(command=command):
                start = time.monotonic()
                line = self.assert_failure(3, f"nothing listens at {nodes}", *command, "--nodes", nodes, *scaled_timeout(500))
                self.assertLess(time.monotonic() - start, 0.5 * TIMEOUT_FACTOR + 4.5)
                self.assertIn("the addresses (--nodes)", line)

    def test_one_of_two(self):
        """a node that is down does not matter as long as another one serves"""
        with serving() as server:
            nodes = f"127.0.0.1:{free_port()},{server.addresses[0]}"
            code, _, stderr = run("put", "k", "v", "--nodes", nodes, "--shards", "4")
            self.assertEqual((code, stderr), (0, ""))

    def test_silent_server(self):
        """a server that accepts and stays silent ends get with 3 in its time"""
        with socket.socket() as silent:
            silent.bind(("127.0.0.1", 0))
            silent.listen(16)
            nodes = f"127.0.0.1:{silent.getsockname()[1]}"
            self.assert_failure(3, nodes, "get", "k", "--nodes", nodes, *scaled_timeout(500))

    def test_json(self):
        """an unreachable cluster in JSON names the error and whether the write may have been applied"""
        code, stdout, stderr = run("put", "k", "v", "--json", "--nodes", f"127.0.0.1:{free_port()}", "--timeout", "300ms")
        self.assertEqual((code, stdout), (3, b""))
        found = json.loads(stderr)
        self.assertEqual((found["exit_code"], found["maybe_applied"]), (3, False))
        self.assertIn(found["error"], ("unavailable", "deadline_exceeded"))


class CountShards(Case):
    def test_count(self):
        """count-shards prints the number; a token from a pipe serves all its clients"""
        with serving("--profile", "replicated", "--token", "sesame", shards=7) as server:
            options = ["--nodes", server.addresses[0], "--token-in-plaintext", "--token-file", "/dev/stdin"]
            self.assertEqual(run("count-shards", *options, stdin=b"sesame"), (0, b"7\n", ""))

    def test_no_server(self):
        """without a server the number of shards is an error"""
        self.assert_failure(3, "can't find the number", "count-shards", "--nodes", f"127.0.0.1:{free_port()}", "--timeout", "200ms")


class Watch(Case):
    def test_members(self):
        """watch prints members that --nodes does not name"""
        with serving(nodes=2) as server, Running("watch", "--json", "--nodes", server.addresses[0]) as watch:
            event = json.loads(watch.line_with('"id":"node1"'))
            self.assertEqual((event["event"], event["change"], event["member"]["reported_by"]),
                             ("member", "joined", server.addresses[:1]))

    def test_events(self):
        """watch prints the current state, then changes, and exits with 0 on SIGINT and on SIGTERM"""
        for with_signal in (signal.SIGINT, signal.SIGTERM):
            with self.subTest(signal=with_signal), serving() as server:
                with Running("watch", *server.options) as watch:
                    self.assertRegex(watch.line(), r"\A\d+ now: ")
                    watch.line_with(f"{server.addresses[0]} up")
                    self.assertEqual(run("put", *server.options, "hello", "v")[0], 0)
                    self.assertIn(f"no leader -> {server.addresses[0]}", watch.line_with(" change: shard"))
                    with Lateness() as lateness:
                        code, seconds, stderr = watch.end(with_signal)
                    self.assertEqual((code, stderr), (0, ""))
                    self.assertLess(seconds, 2 + 10 * lateness.worst)

    def test_server_goes(self):
        """watch reports a node that goes down, and keeps running"""
        with serving() as server, Running("watch", *server.options) as watch:
            watch.line_with(f"{server.addresses[0]} up")
            server.end(signal.SIGTERM)
            self.assertRegex(watch.line_with(" change: "), r"(suspect|down)")
            self.assertEqual(watch.end(signal.SIGINT)[0], 0)

    def test_nobody_there(self):
        """watch without a server prints the known state and the connection error, and keeps waiting"""
        nodes = f"127.0.0.1:{free_port()}"
        with Running("watch", "--nodes", nodes) as watch:
            self.assertIn(nodes, watch.line())
            self.assertRegex(watch.line_with(" change: "), r"(suspect|down).*refused")
            self.assertEqual(watch.end(signal.SIGINT)[0], 0)

    def test_json(self):
        """watch --json prints one object per event, the first of them a replay"""
        with serving() as server, Running("watch", *server.options, "--json") as watch:
            first = json.loads(watch.line())
            self.assertEqual((first["event"], [node["address"] for node in first["nodes"]]), ("replay", server.addresses))
            change = json.loads(watch.line_with('"health":"up"'))
            self.assertGreaterEqual(change["generation"], first["generation"])
            self.assertEqual(watch.end(signal.SIGINT)[0], 0)

    def test_wrong_shards(self):
        """watch warns when the server has a different number of shards, on stderr, and names the option"""
        with serving("--profile", "replicated", shards=8) as server:
            with Running("watch", "--nodes", server.addresses[0], "--shards", "4") as watch:
                watch.line_with(" up")
                warning = watch.process.stderr.readline()
                self.assertIn("--shards", warning)
                self.assertTrue(warning.startswith("norikv: warning: "), warning)
                self.assertEqual(watch.end(signal.SIGINT)[0], 0)

    def test_reader_leaves(self):
        """watch exits with 0 when its reader closes the pipe, even without further events"""
        with serving() as server:
            done = subprocess.run(["bash", "-c", '"$@" | head -n 1; echo ${PIPESTATUS[0]}', "bash", norikv, "watch",
                                   *server.options], capture_output=True, text=True, timeout=LIMIT, env=environment({}))
            self.assertRegex(done.stdout, r"\A\d+ now: [^\n]+\n0\n\Z")
            self.assertEqual(done.stderr, "")


class Status(Case):
    def status(self, code, *arguments, **variables):
        """The object that a run prints before it ends with this exit code."""
        actual, stdout, stderr = run("status", "--json", *STATUS_TIMEOUT, *arguments, **variables)
        self.assertEqual((actual, stderr, stdout.count(b"\n")), (code, "", 1), stdout)
        found = json.loads(stdout)
        self.assertEqual((found["well"], found["problems"] == []), (code == 0, code == 0))
        return found

    def test_one_node(self):
        """status prints a table, and ends with 0 if the cluster is healthy"""
        with serving() as server:
            code, stdout, stderr = run("status", *STATUS_TIMEOUT, *server.options)
            self.assertEqual((code, stderr), (0, ""))
            self.assertRegex(stdout.decode(), r"\Anode +health +round trip +shards\n"
                             rf"{server.addresses[0]} +up +[\d.]+ [mu]s +1\nnot open +3\n\n"
                             r"The number of shards, 4, is unconfirmed: .*\n\nThe cluster is healthy\.\n\Z")

    def test_no_shard_is_created(self):
        """status creates no shard, even if --shards is wrong"""
        with serving(shards=64) as server:
            for shards in ("64", "2", "1048576", "64"):
                found = self.status(0, "--nodes", server.addresses[0], "--shards", shards)
                self.assertEqual((found["nodes"][0]["leads"], found["unused"]), ([0], int(shards) - 1))

    def test_number_not_given(self):
        """without a number, status counts the shards that are known to exist, and creates none"""
        for profile, least in (("norikv", 1), ("replicated", 4)):
            with self.subTest(profile=profile), serving("--profile", profile) as server:
                found = self.status(0, "--nodes", server.addresses[0])
                self.assertEqual((found["unused"], found["least_shards"], found["shards_unconfirmed"]), (0, least, True))
                text = run("status", *STATUS_TIMEOUT, "--url", server.addresses[0])[1].decode()
                self.assertIn(f"at least {least} shard", text)
                self.assertNotRegex(text, "not open|1024")

    def test_three_nodes(self):
        """status shows which node leads which shard; all nodes get the token of one pipe"""
        with serving("--profile", "replicated", "--token", "sesame", nodes=3) as server:
            found = self.status(0, *server.options, "--token-in-plaintext", "--token-file", "/dev/stdin", stdin=b"sesame\n")
            self.assertEqual([node["leads"] for node in found["nodes"]], [[0, 3], [1], [2]])
            for node in found["nodes"]:
                self.assertGreater(node["round_trip_us"], 0)

    def test_node_down(self):
        """status ends with 1 if a node is down, and names it"""
        with serving("--profile", "replicated", nodes=2) as server:
            missing = f"127.0.0.1:{free_port()}"
            found = self.status(1, "--nodes", ",".join([*server.addresses, missing]), "--shards", "4")
            self.assertEqual([node["health"] for node in found["nodes"]], ["up", "up", "down"])
            self.assertEqual(len(found["problems"]), 1, found["problems"])
            self.assertIn(f"{missing}: Connection refused", found["problems"][0])

    def test_no_leader(self):
        """status ends with 1 if a shard has no leader"""
        with serving(nodes=2) as server:
            found = self.status(1, *server.options)
            self.assertEqual((found["without_leader"], [node["leads"] for node in found["nodes"]]), ([0], [[], []]))
            self.assertIn("no leader for shard 0", found["problems"][0])

    def test_new_shard(self):
        """status waits for the leader of a new shard"""
        with serving() as server:
            self.assertEqual(run("put", *server.options, "hello", "v")[0], 0)
            self.assertEqual(len(self.status(0, *server.options)["nodes"][0]["leads"]), 4)

    def test_wrong_shards(self):
        """status ends with 1 if the server has more shards than --shards"""
        with serving("--profile", "replicated", shards=8) as server:
            self.assertIn("--shards", self.status(1, "--nodes", server.addresses[0], "--shards", "4")["problems"][0])

    def test_unreachable(self):
        """status ends with 3 if no node can be reached, and with 2 if a node is named twice"""
        nodes = f"127.0.0.1:{free_port()}"
        self.assert_failure(3, f"nothing listens at {nodes}", "status", "--nodes", nodes, *scaled_timeout(1000))
        self.assert_failure(2, '--nodes has "a:1": named twice', "status", "--nodes", "a:1,b:1,a:1")

    def test_watch_on_terminal(self):
        """status --watch repeats its output in place, and ends with 0 on SIGINT and on SIGTERM"""
        for stop in (signal.SIGINT, signal.SIGTERM):
            controller, terminal = pty.openpty()
            with self.subTest(stop=stop), serving() as server, open(controller, "rb", 0) as screen:
                process = subprocess.Popen([norikv, "status", "--watch", *server.options], stdout=terminal, env=environment({}))
                os.close(terminal)
                try:
                    shown = b""
                    while shown.count(b"The cluster is healthy") < 2:
                        self.assertTrue(select.select([screen], [], [], LIMIT)[0], shown)
                        shown += screen.read(10000)
                    self.assertEqual(shown.count(b"\x1b[H\x1b[J"), 2)
                    process.send_signal(stop)
                    self.assertEqual(process.wait(timeout=LIMIT), 0)
                finally:
                    process.kill()
                    process.wait()

    def test_watch_through_pipe(self):
        """status --watch without a terminal prints the status again after a change"""
        with serving() as server, Running("status", "--watch", "--json", *STATUS_TIMEOUT, *server.options) as watch:
            self.assertTrue(json.loads(watch.line())["well"])
            self.assertEqual(run("put", *server.options, "hello", "v")[0], 0)
            watch.line_with('"unused":0')
            server.end(signal.SIGTERM)
            self.assertIn(server.addresses[0], json.loads(watch.line_with('"well":false'))["problems"][0])
            self.assertEqual(watch.end(signal.SIGINT)[0], 0)

    def test_reader_leaves(self):
        """status --watch ends with 0 when the reader of stdout ends"""
        with serving() as server:
            done = subprocess.run(["bash", "-c", '"$@" | head -n 1; echo ${PIPESTATUS[0]}', "bash", norikv, "status",
                                   "--watch", *server.options], capture_output=True, text=True, timeout=LIMIT, env=environment({}))
            self.assertRegex(done.stdout, r"\Anode [^\n]+\n0\n\Z")
            self.assertEqual(done.stderr, "")


class Bench(Case):
    def bench(self, server, *arguments, **keywords):
        """The object that a run prints."""
        code, stdout, stderr = run("bench", *server.options, "--keys", "20", "--time", "300ms", "--json", *arguments,
                                   **keywords)
        self.assertEqual((code, stderr, stdout.count(b"\n")), (0, "", 1), stdout)
        return json.loads(stdout)

    def test_gets(self):
        """a bench of gets finds what it stored, on each transport that was built"""
        with serving() as server:
            for transport in TRANSPORTS:
                with self.subTest(transport=transport):
                    found = self.bench(server, "--transport", transport)
                    self.assertEqual((found["op"], found["transport"]), ("get", transport))
                    self.assertEqual((found["missing"], found["failed"], found["errors"]), (0, 0, {}))
                    self.assertGreater(found["operations"], 0)
                    self.assertLessEqual(found["p50_us"], found["p999_us"])
                    self.assertLessEqual(found["p999_us"], found["max_us"])

    def test_puts(self):
        """a bench of puts leaves its values under its prefix, of the size that was asked for"""
        with serving() as server:
            self.assertGreater(self.bench(server, "--op", "put", "--value-bytes", "7", "--prefix", "p-")["operations"], 0)
            self.assert_run(b"vvvvvvv", "get", *server.options, "p-19")
            self.assertEqual(run("get", *server.options, "p-20")[0], 1)

    def test_rate(self):
        """a bench at a rate starts no more than were due"""
        with serving() as server:
            found = self.bench(server, "--rate", "200")
            self.assertLessEqual(found["operations"], round(200 * found["seconds"]) + 1)
            self.assertEqual((found["rate"], found["failed"]), (200, 0))

    def test_idle(self):
        """bench uses almost no CPU while the server is frozen; real time, because CPU time is measured"""
        def cpu(process):
            fields = Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
            return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

        with serving() as server:
            with Running("bench", *server.options, "--keys", "4", "--rate", "10", "--time", "1h") as bench:
                while run("get", *server.options, "norikv-bench/3")[0] != 0:  # measuring starts after the last key
                    pass
                server.process.send_signal(signal.SIGSTOP)
                try:
                    before = cpu(bench.process)
                    time.sleep(2)
                    self.assertLess(cpu(bench.process) - before, 2 * 0.05)
                finally:
                    server.process.send_signal(signal.SIGCONT)

    def test_wrong_shards(self):
        """bench warns about a wrong number of shards"""
        with serving(shards=2) as server:
            code, stdout, stderr = run("bench", "--nodes", server.addresses[0], "--shards", "64", "--keys", "40", "--op", "put",
                                       "--time", "3s")
            self.assertEqual(code, 0)
            self.assertIn("pass the right one with --shards", stderr)

    def test_people(self):
        """without --json there is a histogram, and no progress where stderr is no terminal"""
        with serving() as server:
            code, stdout, stderr = run("bench", *server.options, "--keys", "20", "--time", "300ms")
            self.assertEqual((code, stderr), (0, ""))
            self.assertRegex(stdout.decode(), r"(?s)\Aget of 100 B over grpc, 64 in flight.*latency    p50 .*\n  < .*#+ +\d+\.\d\d %\n\Z")

    def test_progress(self):
        """on a terminal bench shows a progress line, and clears it at the end"""
        with serving() as server:
            controller, terminal = pty.openpty()
            try:
                subprocess.run([norikv, "bench", *server.options, "--keys", "1", "--time", "300ms"], stderr=terminal,
                               stdout=subprocess.DEVNULL, env=environment({}), timeout=LIMIT, check=True)
                shown = os.read(controller, 10000).decode()
            finally:
                os.close(controller)
                os.close(terminal)
        self.assertIn("storing keys: ", shown)
        self.assertIn(" per second, 0 failed", shown)
        self.assertTrue(shown.endswith("\r\x1b[K"), shown)

    def test_stop(self):
        """a signal ends a bench early, with what was measured until then"""
        for stop in (signal.SIGINT, signal.SIGTERM):
            with self.subTest(stop=stop), serving() as server:
                controller, terminal = pty.openpty()
                process = subprocess.Popen([norikv, "bench", *server.options, "--keys", "1", "--time", "1h", "--json"],
                                           stdout=subprocess.PIPE, stderr=terminal, env=environment({}))
                try:
                    shown = b""
                    # It measures. The thread sanitizer can lose a signal during the first sleep, which follows the first line.
                    while shown.count(b" per second") < 2:
                        self.assertTrue(select.select([controller], [], [], LIMIT)[0], shown)
                        shown += os.read(controller, 10000)
                    process.send_signal(stop)
                    stdout, _ = process.communicate(timeout=LIMIT)
                finally:
                    process.kill()
                    process.wait()
                    process.stdout.close()
                    os.close(controller)
                    os.close(terminal)
                self.assertEqual(process.returncode, 0)
                self.assertLess(json.loads(stdout)["seconds"], 3600)

    def test_nobody_there(self):
        """bench fails like put if the cluster is unreachable"""
        self.assert_failure(3, "nothing listens", "bench", "--nodes", f"127.0.0.1:{free_port()}", *scaled_timeout(1000))


class Serve(Case):
    def test_signals(self):
        """serve exits with 0 within a second of SIGTERM or SIGINT, even with an open topology stream"""
        for with_signal in (signal.SIGTERM, signal.SIGINT):
            with self.subTest(signal=with_signal), serving() as server, Running("watch", *server.options) as watch:
                watch.line_with(" up")
                with Lateness() as lateness:
                    code, seconds, stderr = server.end(with_signal)
                self.assertEqual((code, stderr), (0, ""))
                self.assertLess(seconds, 1 + 10 * lateness.worst)

    def test_ports(self):
        """serve takes the port it is told and those that follow, one line each, in order"""
        first = free_port(3)
        with Running("serve", "--nodes", "3", "--port", str(first), "--profile", "replicated", "--shards", "4") as server:
            self.assertEqual([server.line() for _ in range(3)], [f"listening 127.0.0.1:{first + node}" for node in range(3)])

    def test_taken_port_of_a_later_node(self):
        """serve starts all nodes or none"""
        with socket.socket() as holder:
            first = free_port(2)
            holder.bind(("127.0.0.1", first + 1))
            holder.listen()
            self.assert_failure(4, str(first + 1), "serve", "--port", str(first), "--nodes", "2")

    def test_taken_port(self):
        """a taken port is one line that names it, and exit code 4"""
        with socket.socket() as holder:
            holder.bind(("127.0.0.1", 0))
            holder.listen()
            port = holder.getsockname()[1]
            line = self.assert_failure(4, str(port), "serve", "--port", str(port))
            self.assertIn("--port", line)

    def test_replicated(self):
        """with three replicated nodes a value is read through each of them"""
        with serving("--profile", "replicated", nodes=3) as server:
            self.assertEqual(run("put", *server.options, "k", "v")[0], 0)
            for address in server.addresses:
                with self.subTest(address=address):
                    self.assert_run(b"v", "get", "k", "--nodes", address, "--shards", "4",
                                    "--consistency", "stale")

    def test_until_stdin_closes(self):
        """with --until-stdin-closes serve ends with the program that has started it, and not before"""
        server = subprocess.Popen([norikv, "serve", "--port", "0", "--until-stdin-closes"], stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, env=environment({}))
        with server:
            self.assertIn(b"listening", server.stdout.readline())
            server.stdin.write(b"text is ignored\n")
            server.stdin.flush()
            with self.assertRaises(subprocess.TimeoutExpired):
                server.wait(timeout=0.2)
            server.stdin.close()
            self.assertEqual(server.wait(timeout=LIMIT), 0)

    def test_commit_delay(self):
        """with --commit-delay writes take their time and succeed; real time, because the server's ticks count"""
        with serving("--commit-delay") as server:
            for number in range(3):
                code, _, stderr = run("put", *server.options, "k", str(number))
                self.assertEqual((code, stderr), (0, ""))
            self.assert_run(b"2", "get", *server.options, "k")

    def test_json(self):
        """serve --json prints one object per node"""
        with Running("serve", "--port", "0", "--json", "--nodes", "2") as server:
            for _ in range(2):
                self.assertRegex(json.loads(server.line())["listening"], r"\A127\.0\.0\.1:\d+\Z")

    def test_defaults_agree(self):
        """serve has the default number of shards of the real server"""
        with Running("serve", "--port", "0") as server:
            nodes = server.line().removeprefix("listening ")
            with Running("watch", "--nodes", nodes) as watch:
                watch.line_with(" up")
                code, _, stderr = run("put", "hello", "v", "--nodes", nodes)
                self.assertEqual((code, stderr), (0, ""))
                watch.line_with(" 309: no leader -> ")  # its shard of 1024, and no warning
                self.assertEqual(watch.end(signal.SIGINT)[2], "")


class Tokens(Case):
    """Common formats of tokens and node lists."""

    def test_variable(self):
        """white space around a token in a variable, and a byte-order mark, do not belong to it"""
        with serving("--token", "sesame") as server:
            options = [*server.options, "--token-in-plaintext", "k"]
            self.assertEqual(run("put", *options, "v", NORIKV_TOKEN="sesame")[0], 0)
            for text in ("sesame\n", "sesame\r\n", " sesame ", "\ufeffsesame"):
                with self.subTest(text=text):
                    self.assert_run(b"v", "get", *options, NORIKV_TOKEN=text)

    def test_file(self):
        """a token is read from files of any editor, from a substitution, a named pipe and stdin"""
        with serving("--token", "sesame") as server, tempfile.TemporaryDirectory() as folder:
            options = [*server.options, "--token-in-plaintext", "--timeout", "10s", "k"]
            self.assertEqual(run("put", *options, "v", "--token", "sesame")[0], 0)
            file = Path(folder, "token")
            for text in (b"sesame", b"sesame\r\n", b"\n sesame \n", b"\xef\xbb\xbfsesame\n"):
                with self.subTest(text=text):
                    file.write_bytes(text)
                    self.assert_run(b"v", "get", *options, "--token-file", str(file))
            self.assert_run(b"v", "get", *options, "--token-file", "/dev/stdin", stdin=b"sesame\n")
            pipe = Path(folder, "pipe")
            os.mkfifo(pipe)
            for path in ("<(echo sesame)", f"{pipe} & echo sesame >{pipe}; wait $!"):
                with self.subTest(path=path):
                    done = subprocess.run(["bash", "-c", f'"$@" --token-file {path}', "bash", norikv, "get", *options],
                                          capture_output=True, timeout=LIMIT, env=environment({}))
                    self.assertEqual((done.returncode, done.stdout, done.stderr), (0, b"v", b""))

    def test_several_lines(self):
        """if the first line of a file is refused and has others behind it, the error says so"""
        with serving("--token", "sesame") as server, tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "token")
            file.write_text("ses\name\n")
            line = self.assert_failure(4, "the first line of", "get", *server.options, "--token-in-plaintext", "--token-file",
                                       str(file), "k")
            self.assertIn("--token-file", line)

    def test_silent_pipe(self):
        """a pipe that nobody writes to is waited for no longer than --timeout says"""
        with tempfile.TemporaryDirectory() as folder:
            pipe = Path(folder, "pipe")
            os.mkfifo(pipe)
            start = time.monotonic()
            self.assert_failure(3, "--token-file: no token was written", "get", "k", "--token-in-plaintext", "--token-file", str(pipe), *scaled_timeout(500))
            self.assertLess(time.monotonic() - start, LIMIT / 2)

    def test_nodes(self):
        """nodes may be separated by any common separator, and a trailing one is allowed"""
        with serving("--profile", "replicated", nodes=2) as server:
            self.assertEqual(run("put", *server.options, "k", "v")[0], 0)
            first, second = server.addresses
            for nodes in (f"{first}\n{second}\n", f"{first} {second}", f"{first}, {second},", f"{first};{second}\r\n"):
                with self.subTest(nodes=nodes):
                    self.assert_run(b"v", "get", "k", NORIKV_NODES=nodes, NORIKV_SHARDS="4\n")
                    self.assert_run(b"v", "get", "k", "--nodes", nodes, "--shards", "4")


class Security(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        for name in ("node", "other"):  # each is its own authority
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                            "-keyout", cls.file(name + ".key"), "-out", cls.file(name + ".pem"), "-subj", "/CN=" + name,
                            "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2"], check=True, capture_output=True)
        Path(cls.file("token")).write_text("abc\n")

    @classmethod
    def tearDownClass(cls):
        cls.folder.cleanup()

    @classmethod
    def file(cls, name):
        return os.path.join(cls.folder.name, name)

    def test_both(self):
        """a server with a certificate and a token serves those who have both"""
        with serving("--tls-cert", self.file("node.pem"), "--tls-key", self.file("node.key"), "--token", "abc") as server:
            good = [*server.options, "--tls-ca", self.file("node.pem")]
            self.assertEqual(run("put", *good, "k", "v", "--token-file", self.file("token"))[0], 0)
            self.assertEqual(run("get", *good, "k", NORIKV_TOKEN="abc")[:2], (0, b"v"))
            code, out, err = run("get", *good, "k", "--token", "secret-wrong")
            self.assertEqual((code, out), (4, b""))
            self.assertIn("unauthenticated", err)
            self.assertNotIn("secret", err)

    def test_failures(self):
        """TLS errors say what is wrong, and name the flag of an invalid file"""
        with serving("--tls-cert", self.file("node.pem"), "--tls-key", self.file("node.key")) as server:
            for options, words in [([], "the client has TLS off"), (["--tls-ca", self.file("other.pem")], "CA certificates"),
                                   (["--tls-ca", self.file("node.pem"), "--tls-server-name", "elsewhere"], "server name")]:
                # On a busy machine the handshake may time out at first, before there is a TLS error to report.
                for time in ["500ms", "4s", "16s"]:
                    code, _, err = run("get", *server.options, "--timeout", time, "k", *options, GRPC_VERBOSITY="NONE")
                    self.assertEqual(code, 3, err)
                    if "allow more time with --timeout" not in err:
                        break
                self.assertIn(words, err)
            quick = [*server.options, "--timeout", "500ms", "k"]
            code, _, err = run("get", *quick, "--tls-ca", self.file("missing.pem"))
            self.assertEqual(code, 2)
            self.assertIn(f"--tls-ca: can't read the file {self.file('missing.pem')}: ", err)

    def test_misplaced_secrets(self) -> None:
        """no message repeats a key, a token or a password that stands where something else belongs"""
        key, token = Path(self.file("node.key")).read_text(), "eyJhbGciOiJIUzI1NiJ9.c2VjcmV0"
        line, cert = key.splitlines()[1], ["--tls-cert", self.file("node.pem")]
        nowhere = ["--nodes", f"127.0.0.1:{free_port()}", "--timeout", "100ms"]
        cases = [(line, [*command, *cert, "--tls-key=" + text])
                 for command in ([*nowhere, "get", "k"], ["serve", "--port", "0"]) for text in (key, line)]
        cases += [(line, [*nowhere, "get", "k", "--tls-ca=" + key]), (line, [*nowhere, "put", *cert, "--tls-key", *key.split()])]
        cases += [("hunter2", [*command, "--nodes", nodes]) for command in (["get", "k"], ["status"])
                  for nodes in ("norikv://user:hunter2@127.0.0.1:1", "user:hunter2,x@127.0.0.1:1", "u:hunter2@a,u:hunter2@a")]
        cases += [(token, [*nowhere, "get", "k", "--tls", option, token])
                  for option in ("--token-file", "--timeout", "--shards", "--consistency")]
        cases += [(token, [*nowhere, *words]) for words in ([token], ["status", "--token", "Bearer", token], ["status", "-p" + token],
                                                            ["get", "k", "--timeout", "--token=" + token])]
        for secret, arguments in cases:
            for form in ([], ["--json"]):
                with self.subTest(arguments=arguments, form=form):
                    code, _, stderr = run(*form, *arguments)
                    self.assertEqual(code, 2, stderr)
                    self.assertNotIn(secret[:16], stderr)

    def test_serve(self):
        """serve exits with an error message if its certificates are invalid"""
        for cert, key, words in [("missing.pem", "node.key", f"--tls-cert: can't read the file {self.file('missing.pem')}"),
                                 ("node.pem", "other.key", "key")]:
            code, _, err = run("serve", "--port", "0", "--tls-cert", self.file(cert), "--tls-key", self.file(key))
            self.assertEqual(code, 2, err)
            self.assertIn(words, err)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    norikv, data = sys.argv[1], Path(sys.argv[2])
    del sys.argv[1:3]
    # ThreadSanitizer sleeps for a second at each exit, which would count as time that the command takes.
    os.environ["TSAN_OPTIONS"] = os.environ.get("TSAN_OPTIONS", "") + ":atexit_sleep_ms=0"
    report.main()

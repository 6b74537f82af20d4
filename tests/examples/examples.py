#!/usr/bin/env python3
"""Every example does what it says, and so does the demonstration.

usage: examples.py EXAMPLES-BUILD-DIRECTORY [NORIKV-COMMAND] [unittest's arguments]
"""

import contextlib
import os
import re
import socket
import subprocess
import sys
import time
import unittest
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

programs = None
norikv = None

# Far more than anything here takes; a test that meets it has failed.
PATIENCE = 60


def environment(variables):
    return {name: value for name, value in os.environ.items() if not name.startswith("NORIKV_")} | variables


def run(name, **variables):
    """(exit code, stdout, stderr) of a program."""
    done = subprocess.run([programs / name], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE,
                          env=environment(variables))
    return done.returncode, done.stdout, done.stderr


def run_flushed(name):
    """Like `run`, but fails unless the program flushes each line. The socket keeps the boundaries between its writes."""
    reader, writer = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with reader:
        with writer:
            done = subprocess.run([programs / name], stdin=subprocess.DEVNULL, stdout=writer, stderr=subprocess.PIPE, text=True,
                                  timeout=PATIENCE, env=environment({}))
        writes = [write.decode() for write in iter(lambda: reader.recv(65536), b"")]
    if unflushed := [write for write in writes if write.count("\n") > 1]:
        raise AssertionError(f"these lines were not flushed one by one: {unflushed}")
    return done.returncode, "".join(writes), done.stderr


@contextlib.contextmanager
def served():
    """The address of a node that `norikv serve` runs."""
    server = subprocess.Popen([norikv, "serve", "--port", "0"], stdout=subprocess.PIPE, text=True, env=environment({}))
    try:
        yield server.stdout.readline().removeprefix("listening ").strip()
    finally:
        server.terminate()
        server.wait(PATIENCE)
        server.stdout.close()


class Examples(unittest.TestCase):
    maxDiff = None

    def check(self, name, *lines, runner=run):
        """The example ends with 0, says nothing on stderr, and its stdout is these lines (regular expressions)."""
        code, out, err = runner("example_" + name)
        self.assertEqual((code, err), (0, ""), out)
        self.assertRegex(out, r"\A" + "".join(line + r"\n" for line in lines) + r"\Z")

    def test_short(self):
        """no example has sixty lines"""
        sizes = {path.name: len(path.read_text(encoding="utf-8").splitlines()) for path in (ROOT / "examples").glob("*.cpp")}
        self.assertGreaterEqual(len(sizes), 9)
        self.assertEqual({name: size for name, size in sizes.items() if size >= 60 and name != "demo.cpp"}, {})

    def test_many_writes(self):
        """the example of many writes stores all valid entries, and counts to 1,000"""
        self.check("many_writes", "199 of 200 entries stored", "entry 7: invalid_argument: .*", "visits = 1000")

    def test_faults(self):
        """the example of faults gets its value through each of them"""
        self.check("faults", "value after 3 refusals", "value after 1 broken connection", "value with a token", "value over a slow line")

    def test_hello(self) -> None:
        """the README's program reads a key, and goes on to report that its node has failed"""
        if norikv is None:
            self.skipTest("the command norikv is not built")
        with contextlib.ExitStack() as stack:
            with served() as node:
                # `timeout` ends the program if a line never comes, so that reading does not hang.
                command = ["timeout", str(PATIENCE), programs / "example_hello", node]
                hello = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
                stack.callback(hello.terminate)
                self.assertEqual({hello.stdout.readline(), hello.stdout.readline()}, {"node0 joined\n", "user:alice: none\n"})
            self.assertEqual(hello.stdout.readline(), "node0 failed\n")

    def test_quickstart(self):
        """the quickstart stores and reads a value on a served node, and a shell sees it"""
        if norikv is None:
            self.skipTest("the command norikv is not built")
        with served() as node:
            self.assertEqual(run("example_quickstart", NORIKV_URL=f"norikv://{node}"), (0, "user:alice = hello\n", ""))
            shell = subprocess.run([norikv, "get", "user:alice"], capture_output=True, timeout=PATIENCE,
                                   env=environment({"NORIKV_NODES": node}))
            self.assertEqual((shell.returncode, shell.stdout), (0, b"hello"))

    def test_metrics(self):
        """the metrics example is scraped over HTTP, and what Prometheus would read has its ten puts"""
        if not (programs / "example_metrics").exists():
            self.skipTest("there is no prometheus-cpp")
        with subprocess.Popen([programs / "example_metrics"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                              env=environment({})) as service:
            address = service.stdout.readline().strip()
            self.assertRegex(address, r"^http://127\.0\.0\.1:\d+/metrics$")
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with direct.open(address, timeout=PATIENCE) as answer:
                text = answer.read().decode()
            service.stdin.close()
            self.assertEqual(service.wait(PATIENCE), 0)
        self.assertRegex(text, r'norikv_client_operations_total\{client="orders",kind="put",outcome="ok"\} 10\b')
        self.assertIn("# TYPE norikv_client_operation_duration_seconds histogram", text)

    def test_tracing(self):
        """the tracing example reports a put and a get as children of the caller's span"""
        if not (programs / "example_tracing").exists():
            self.skipTest("there is no opentelemetry-cpp")
        code, out, err = run("example_tracing")
        self.assertEqual((code, err), (0, ""), out)
        spans = [dict(re.findall(r"^  (\w+) *: (.*)", text, re.MULTILINE)) for text in out.split("{\n")[1:]]
        self.assertEqual([span["name"] for span in spans], ["put", "get", "checkout"])
        *children, parent = spans
        for child in children:
            self.assertEqual((child["trace_id"], child["parent_span_id"]), (parent["trace_id"], parent["span_id"]))
            self.assertLess(int(child["duration"]), int(parent["duration"]))

    def test_quickstart_alone(self):
        """the quickstart without a server says why it ends, and fails"""
        # Nothing listens on port 1, or this machine is a museum.
        code, out, err = run("example_quickstart", NORIKV_URL="127.0.0.1:1")
        self.assertEqual((code, out), (1, ""))
        self.assertRegex(err, r"\Anothing listens at 127\.0\.0\.1:1: .*\(unavailable\).*127\.0\.0\.1:1 unavailable")

    def test_quickstart_misled(self):
        """the quickstart with a malformed address says what is wrong"""
        code, out, err = run("example_quickstart", NORIKV_URL="norikv://127.0.0.1:port")
        self.assertEqual((code, out), (1, ""))
        self.assertIn("URL: node 1: the port is not a number", err)

    def test_coroutines(self):
        """coroutines stores and reads a value, tells a timeout from a close, and the loop ends"""
        self.check("coroutines", "user:alice = hello", "user: .*hello.*, plan: none", "no account: the time is up", "no account: closed")

    def test_futures(self):
        """futures stores from four threads and reads everything back"""
        self.check("futures", "done", "done", "done", "done")

    def test_blocking(self):
        """blocking stores and reads a value, and is refused in a callback"""
        self.check("blocking", "user:alice = hello", "in a callback: invalid_argument: .*")

    def test_glib_loop(self):
        """glib_loop stores a value from GLib's main loop, is idle without a client, and leaves a clean libuv loop"""
        if not (programs / "example_glib_loop").exists():
            self.skipTest("GLib is not installed")
        self.check("glib_loop", "idle", "stored", "idle")

    def test_borrowed_loop(self):
        """borrowed_loop stores five readings and leaves a clean loop"""
        code, out, err = run("example_borrowed_loop")
        self.assertEqual((code, err), (0, ""))
        *readings, idle, closed = out.splitlines()
        self.assertEqual(sorted(readings), [f"temperature:{i} = {20 + i} C" for i in range(5)])
        self.assertEqual((idle, closed), ("idle: the client lets the loop go", "closed: nothing is left on the loop"))

    def test_own_thread(self):
        """own_thread gets every result on a loop that runs once per tick, also those pending at shutdown, and leaves that loop clean"""
        self.check("own_thread", r"stopping with [1-9]\d+ results outstanding", "200 stored, 0 failed")

    def test_compare_and_swap(self):
        """compare_and_swap counts to forty with two clients"""
        self.check("compare_and_swap", r"20 \+ 20 increments: 40", "overtaken [0-9]+ times, none was lost")

    def test_claim_jobs(self):
        """claim_jobs gives each job one owner among three workers"""
        self.check("claim_jobs", "30 jobs, 30 successful claims")

    def test_expiry(self):
        """expiry returns a value until its time is over"""
        self.check("expiry", "now: alice", "in an hour: expired")

    def test_config_reload(self):
        """config_reload begins with the defaults, and follows both changes"""
        self.check("config_reload", "running with the defaults", "running with workers=4", "running with workers=8", runner=run_flushed)

    def test_members(self):
        """members prints each change once, although three nodes report it"""
        self.check("members", *["node[012] joined"] * 3,
                   *(f"node3 {change}" for change in ("joined", "suspected", "failed", "recovered", "left")), runner=run_flushed)

    def test_feature_flags(self):
        """feature_flags follows its index, and is not ready during an outage"""
        if norikv is None:
            self.skipTest("the command is not built")
        with contextlib.ExitStack() as cleanup, contextlib.ExitStack() as server:
            url = f"norikv://{server.enter_context(served())}"

            def put(key, value):
                subprocess.run([norikv, "put", key, value, "--url", url], check=True, capture_output=True, env=environment({}))

            put("beta", "on")
            put("flags", "beta\ndark")
            program = cleanup.enter_context(subprocess.Popen([programs / "example_feature_flags", url], text=True,
                                                             stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
            cleanup.callback(program.kill)
            self.assertEqual([program.stdout.readline() for _ in range(3)], ["beta: on\n", "dark: not set\n", "ready\n"])
            put("flags", "beta\nnew")
            self.assertEqual([program.stdout.readline() for _ in range(2)], ["new: not set\n", "dark is no longer listed\n"])
            server.close()
            self.assertEqual(program.stdout.readline(), "not ready\n")
            program.terminate()
            self.assertEqual((program.wait(PATIENCE), program.stdout.read()), (0, ""))

    def test_alerts(self):
        """alerts reports a start without a server and a restart once each, and eight member events as one"""
        # The restart is a second burst, unless it is slow enough for two.
        restart = r"unavailable \(.+\)\n(members: \d\n)?available\nmembers: 2"
        self.check("alerts", r"unavailable \(.+ is unreachable: .+\)", "available", "members: 2", restart, runner=run_flushed)

    def test_topology_watch(self):
        """topology_watch sees leaders move, each time from where they had moved to"""
        code, out, err = run_flushed("example_topology_watch")
        self.assertEqual((code, err), (0, ""), out)
        lines = out.splitlines()
        self.assertEqual((lines[0], lines[-1]), ("watching 3 nodes", "the client is closed"))
        moves = re.findall(r"^shard 0 moves from (\S+) to (\S+): ", out, re.MULTILINE)
        self.assertEqual(moves[0][0], "nobody", out)
        self.assertEqual([before for before, _ in moves[1:]], [after for _, after in moves[:-1]], out)
        # Three moves happen; how many of the views in between are seen is up to the machine.
        self.assertGreaterEqual(len({after for _, after in moves} - {"nobody"}), 2, out)
        self.assertEqual(len(re.findall(r"^127\.0\.0\.1:\d+ is up$", out, re.MULTILINE)), 3, out)

    def test_back_pressure(self):
        """back_pressure stores a thousand values with default limits and slow commits, and none is refused"""
        self.check("back_pressure", "1000 stored, 0 failed", "at most [1-7]?[0-9]{1,2} in flight, [1-9][0-9]* pauses", "0 refused")

    def test_vector_search(self):
        """vector_search finds the two nearest places"""
        self.check("vector_search", "Trondheim 1.9[0-9]*", "Oslo 2.7[0-9]*")

    def test_error_handling(self):
        """error_handling shows each kind of failure with the right advice"""
        self.check("error_handling",
                   "an option that can't be right", "  invalid_argument: URL parameter timeout: the value has no unit.*", "  advice: do_not_retry",
                   "a key that is too long", "  invalid_argument: .*2000 bytes.*", "  advice: do_not_retry",
                   "a key that is not there", "  no error: a result without entry",
                   "a condition on it", "  precondition_failed: .*", "  advice: retry_now",
                   "a write without an answer", "  deadline_exceeded: .*the write may have been applied.*",
                   "  advice: retry_later, after reading what the key has now",
                   "a node that is gone",
                   r"  nothing listens at .* \((unavailable|deadline_exceeded)\)(?!.*applied).* unavailable .*",
                   "  advice: retry_later")

    def test_shutdown(self):
        """shutdown finishes what it has begun and refuses what comes later"""
        self.check("shutdown", "stopping with 5 jobs pending", "closed: .*", "closed, 5 of 5 jobs were finished")


class Demo(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        start = time.monotonic()
        cls.code, cls.out, cls.err = run("norikv-demo")
        cls.seconds = time.monotonic() - start

    def step(self, number):
        """The output of one step; 0 is the banner."""
        steps = re.split(r"^\d  .*\n", self.out, flags=re.MULTILINE)
        self.assertEqual(len(steps), 6, self.out)
        return steps[number]

    def after(self, action):
        """The output from an action of the demo to its next one, or to the end of the step."""
        self.assertIn(f" > demo {action}\n", self.out)
        rest = self.out.split(f" > demo {action}\n")[1]
        return re.split(r"^( > demo |\d  )", rest, flags=re.MULTILINE)[0]

    def test_demo(self):
        """the demonstration holds, in under ten seconds, eighty columns and eighty lines"""
        self.assertEqual((self.code, self.err), (0, ""), self.out)
        self.assertIn("get user:alice = hello", self.step(1))
        self.assertRegex(self.step(2), r"4 leaders moved\. [\d,]+ writes, errors 0, slowest [\d.]+ ms\.")
        self.assertRegex(self.step(3), r"[\d,]+ writes, errors 0, slowest [\d.]+ ms\.")
        self.assertIn("Each of the 8 keys has the value that was acknowledged last.", self.step(4))
        self.assertIn("The loop is clean after", self.step(5))
        operations, callbacks = re.search(r"([\d,]+) operations, ([\d,]+) callbacks", self.out).groups()
        self.assertEqual(operations, callbacks)
        self.assertLessEqual(max(map(len, self.out.splitlines())), 80)
        self.assertLess(len(self.out.splitlines()), 80, self.out)
        self.assertLess(self.seconds, 10)

    def test_banner(self):
        """the demonstration says that its cluster is simulated, and that the real server has no failover"""
        self.assertIn("A simulated cluster", self.step(0))
        self.assertIn("NoriKV 0.1.0 itself has no failover", self.step(0))

    def test_members(self):
        """the demonstration reports that each node joins, and that the stopped one fails and recovers"""
        def members(text):
            return re.findall(r"client reports +member (.*)", text)
        self.assertEqual(sorted(members(self.step(1))), ["node0 joined", "node1 joined", "node2 joined"])
        self.assertIn("node0 failed", members(self.after("stops node0")))
        self.assertEqual(members(self.after("restarts node0")), ["node0 recovered"])

    def test_leaders(self):
        """the demonstration reports the new leader after each move, and after the crash"""
        moves = re.findall(r"demo moves shard (\d) to (node\d)", self.step(2))
        self.assertEqual(len(moves), 4, self.out)
        for shard, node in moves:
            self.assertRegex(self.after(f"moves shard {shard} to {node}"), rf"client reports +{node} leads shard {shard}\n")
        self.assertRegex(self.after("stops node0"), r"client reports +node[12] leads shards? \d")


if __name__ == "__main__":
    programs = Path(sys.argv.pop(1))
    if len(sys.argv) > 1 and Path(sys.argv[1]).is_file():
        norikv = sys.argv.pop(1)
    report.main()

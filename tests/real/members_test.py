"""Four real nodes, of which the clients know three: each change of a member is reported once, and promptly."""

import contextlib
import os
import random
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections import defaultdict
from datetime import datetime, timezone
from pathlib import Path

from programs import BUILD, NORIKV, ROOT, Case, Program, environment, main, wait_until

GOSSIP, HTTP = 1000, 2000  # added to a node's port; the server fixes the first


def free_port():
    """One below the ports that the system assigns, whose gossip and HTTP ports are free too."""
    for port in random.sample(range(20000, 21000), 100):
        with socket.socket() as rpc, socket.socket(type=socket.SOCK_DGRAM) as gossip, socket.socket() as http:
            with contextlib.suppress(OSError):
                for each, offset in (rpc, 0), (gossip, GOSSIP), (http, HTTP):
                    each.bind(("127.0.0.1", port + offset))
                return port
    raise AssertionError("no free port")


class Member(contextlib.AbstractContextManager):
    """One life of a real node."""

    def __init__(self, folder, name, port, seed):
        self.name, self.port, self.address, self.log = name, port, f"127.0.0.1:{port}", folder / "log"
        (folder / "node.yaml").write_text(
            f"node_id: {name}\ndata_dir: {folder}/data\nrpc_addr: {self.address}\nhttp_addr: 127.0.0.1:{port + HTTP}\n"
            f"cluster: {{seed_nodes: ['127.0.0.1:{seed}', '{self.address}'], total_shards: 1}}\n")
        with self.log.open("w") as log:
            self.process = subprocess.Popen([os.environ["NORIKV_SERVER"], folder / "node.yaml"], stdout=log, stderr=log,
                                            env=environment(RUST_LOG="info"))

    def times_of(self, text):
        stamps = re.findall(rf"(\d{{4}}-[\d-]+T[\d:.]+)Z.*{text}", self.log.read_text(errors="replace"))
        return [datetime.fromisoformat(stamp).replace(tzinfo=timezone.utc).timestamp() for stamp in stamps]

    def print_gossip(self):
        for stamp, text in re.findall(r"T([\d:.]+)Z.*(Member \w+: .*|server is ready)", self.log.read_text(errors="replace")):
            print(stamp, self.name, text, file=sys.stderr)

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


class Watcher(Program):
    """A program that prints `member ID CHANGE`."""

    def __init__(self, *command):
        super().__init__(*command)
        self.events = defaultdict(list)  # by id: (change, time)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            if event := re.match(r"member (\w+) (\w+)", line):
                self.events[event[1]].append((event[2], time.time()))

    def __exit__(self, *_):
        self.process.terminate()
        self.reader.join()
        super().__exit__()


class Members(Case):
    def start(self, name, port):
        member = self.use(Member(Path(self.use(tempfile.TemporaryDirectory())), name, port, self.seed))
        self.addCleanup(member.print_gossip)
        wait_until(lambda: member.times_of("server is ready"), f"{name} has started")
        return member

    def watch(self, addresses):
        nodes = ",".join(addresses)
        commands = {"watch": [NORIKV, "watch", "--nodes", nodes, "--shards", 1]}
        for transport in os.environ.get("NORIKV_TEST_TRANSPORTS", "grpc").split():
            commands[transport] = [BUILD / "tests/real/caller", "node", nodes, "shards", 1, "transport", transport, "print", "members"]
        if addon := os.environ.get("NORIKV_TEST_ADDON"):
            package = BUILD / "tests/real/members-package"
            subprocess.check_output([sys.executable, ROOT / "node/package.py", package, addon])
            commands["Node"] = ["node", Path(__file__).with_name("members.cjs"), package / "dist", *addresses]
        return {name: self.use(Watcher(*command)) for name, command in commands.items()}

    def logged(self, text):
        """When the listed nodes have logged this since the last step. They send a view at once."""
        return [at for node in self.listed for at in node.times_of(text) if at > self.since]

    def step(self, member, change, logged=None):
        self.expected[member].append(change)
        if logged:
            wait_until(lambda: self.logged(logged), f"a node logs {logged!r}")
            self.since = min(self.logged(logged))
        count = len(self.expected[member])
        for name, watcher in self.watchers.items():
            events = watcher.events[member]
            wait_until(lambda events=events: len(events) >= count, f"{name}: {member} {change}")
            self.assertEqual([each for each, _ in events[:count]], self.expected[member], name)
            if logged:
                delay = events[count - 1][1] - self.since
                print(f"{name}: {member} {change} after {delay:.3f} s", file=sys.stderr)
                self.assertLess(delay, 2, name)

    def test_changes(self):
        """join, freeze, kill, return and leave each appear once, within 2 s of the first view that has them"""
        if not os.environ.get("NORIKV_SERVER"):
            self.skipTest("NORIKV_SERVER is not set")
        self.seed, self.since, self.expected = free_port(), 0, defaultdict(list)
        self.listed = [self.start(f"node{number}", free_port() if number else self.seed) for number in range(3)]
        self.watchers = self.watch([node.address for node in self.listed])
        self.step("node2", "joined")

        fourth = self.start("node3", free_port())
        self.step("node3", "joined", "Member joined: node3")
        fourth.process.send_signal(signal.SIGSTOP)
        self.step("node3", "suspected", "node3 role to suspect")
        fourth.__exit__()
        self.step("node3", "failed", "node3 role to failed")

        # The nodes notice that a failed member is back only if they still have the news of its failure to pass on.
        # They always notice one that returns after it has left.
        fourth = self.start("node3", fourth.port)
        fourth.process.send_signal(signal.SIGINT)
        wait_until(lambda: self.logged("Removed node node3"), "node3 has left")
        if self.logged("node3 role to follower"):
            self.step("node3", "recovered", "node3 role to follower")
        self.step("node3", "left", "Removed node node3")
        fourth.__exit__()

        # A listed node shows its return itself. It also lists node3 again, which must not join because of that.
        self.listed[2].__exit__()
        self.step("node2", "suspected", "node2 role to suspect")
        self.step("node2", "failed", "node2 role to failed")
        restarted_at = time.time()
        restarted = self.start("node2", self.listed[2].port)
        self.step("node2", "recovered")
        self.assertTrue(restarted.times_of("Member joined: node3"))
        for name, watcher in self.watchers.items():
            self.assertEqual(watcher.events["node3"][-1][0], "left", name)

        self.start("node3", fourth.port)
        self.step("node3", "joined", "Member joined: node3")
        self.check_later_changes("node2", restarted_at)

    def check_later_changes(self, member, restarted_at):
        """A probe that was sent before a restart can time out after it, and the nodes then suspect the member or fail it anew.

        The clients may report that only as often as the nodes have logged it.
        """
        count = len(self.expected[member])
        for name, watcher in self.watchers.items():
            changes = [change for change, _ in watcher.events[member]]
            self.assertEqual(changes[:count], self.expected[member], name)
            for before, change in zip(changes[count - 1:], changes[count:]):
                self.assertIn(change, {"suspected", "failed", "recovered"} - {before}, f"{name}: {changes}")
            for change, role in ("suspected", "suspect"), ("failed", "failed"):
                logged = [at for node in self.listed for at in node.times_of(f"{member} role to {role}") if at > restarted_at]
                self.assertLessEqual(changes[count:].count(change), len(logged), f"{name}: {changes}")


if __name__ == "__main__":
    main()

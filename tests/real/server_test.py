"""norikv::testing::Server, with small scripts in place of the real server."""

import os
import signal
import sys
import tempfile
from pathlib import Path

from programs import Case, Server, ServerError, listens, main, wait_until

# Listens on both addresses, and records its starts and shutdowns in its data folder.
LISTENER = """
import json, os, signal, socket, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
config = dict(line.strip().split(": ", 1) for line in open(sys.argv[1]) if ": " in line)
data = json.loads(config["data_dir"])
os.makedirs(data, exist_ok=True)
history = open(data + "/history", "a")
print("start", file=history, flush=True)
print("shards", config["total_shards"], flush=True)
ports = [socket.create_server(("127.0.0.1", int(config[name].split(":")[1]))) for name in ("rpc_addr", "http_addr")]
signal.sigwait([signal.SIGINT])
print("shutdown", file=history, flush=True)
"""
HANG = "import time; time.sleep(120)"


class Lifecycle(Case):
    def setUp(self):
        self.programs = Path(self.use(tempfile.TemporaryDirectory()))
        self.temporary = self.use(tempfile.TemporaryDirectory(suffix=' with "quotes" $and blanks'))

    def script(self, text, name="server", interpreter=sys.executable):
        path = self.programs / name
        path.write_text(f"#!{interpreter}\n{text}\n")
        path.chmod(0o700)
        return str(path)

    def start(self, text=None, **options):
        return self.use(Server(**{"program": self.script(text) if text else "", "TMPDIR": self.temporary} | options))

    def refused(self, pattern, text=None, **options):
        with self.assertRaisesRegex(ServerError, pattern):
            self.start(text, **options)
        self.assertEqual(os.listdir(self.temporary), [])

    def test_ready(self):
        """servers listen on return, on ports of their own, with the configured shards"""
        servers = []
        for shards in (2, 7):
            servers.append(server := self.start(shards=shards, NORIKV_SERVER=self.script(LISTENER)))
            self.assertTrue(listens(server.address) and listens(server.http_address))
            self.assertEqual((server.shards, server.log()), (shards, f"shards {shards}\n"))
        self.assertNotEqual(servers[0].address, servers[1].address)

    def test_restart(self):
        """stop lets the server shut down, kill and restart do not, and address and data remain"""
        server = self.start(LISTENER, NORIKV_SERVER="not-used")
        for ending in ("stop", "kill"):
            server.do(ending, ending)
            self.assertEqual((listens(server.address), server.pid), (False, 0))
            server.do("restart")
            self.assertTrue(listens(server.address))
        server.do("restart")
        self.assertEqual((server.folder / "data" / "history").read_text().split(), ["start", "shutdown", "start", "start", "start"])

    def test_stop_timeout(self):
        """a server that does not shut down is killed, and stop says so"""
        server = self.start(LISTENER + HANG, stop_ms=50)
        with self.assertRaisesRegex(ServerError, "^deadline_exceeded: .*killed"):
            server.do("stop")
        self.assertFalse(listens(server.address))

    def test_destroyed(self):
        """the destructor leaves neither process nor folder"""
        with self.start(LISTENER) as server:
            self.assertEqual(os.listdir(self.temporary), [server.folder.name])
        self.assertFalse(Path(f"/proc/{server.pid}").exists())
        self.assertEqual(os.listdir(self.temporary), [])

    def test_owner_killed(self):
        """nothing remains if the test's process group is killed, even of a server that a script has started"""
        server = self.start(program=self.script(f'"{self.script(LISTENER)}" "$1"; exit', "wrapper", "/bin/sh"))
        os.killpg(server.process.pid, signal.SIGKILL)
        wait_until(lambda: not listens(server.address) and not os.listdir(self.temporary), "the clean-up", 20)

    def test_invalid(self):
        """a missing program, no shards and a missing temporary folder are errors that name the cause"""
        self.refused("^invalid_argument: .*ServerConfig::program or NORIKV_SERVER")
        self.refused("^invalid_argument: .*/missing: No such file", program=self.programs / "missing")
        self.refused("^invalid_argument: .*total_shards", LISTENER, shards=0)
        self.refused("^unavailable: .*TMPDIR", LISTENER, TMPDIR=self.programs / "missing")

    def test_no_start(self):
        """a server that ends or never listens is an error, with its last output"""
        self.refused("^unavailable: .*ended.*: the disk is full", "print('first', flush=True); raise SystemExit('the disk is full')")
        self.refused("^deadline_exceeded: .*start_timeout", HANG, start_ms=50)


if __name__ == "__main__":
    main()

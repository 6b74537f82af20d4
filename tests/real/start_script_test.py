"""deploy/norikv-start with the real server and HAProxy, while four services write.

NORIKV_TEST_ROUNDS (1) is the number of restarts of each kind. Each round has new data, and is too short for a flush.
"""

import contextlib
import json
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from ledger import unique
from programs import (KEY_OF_SHARD_1, NORIKV, PATIENCE, ROOT, Case, client, documented, endpoint, environment, listens, main,
                      real_server, wait_until)
from proxies import TOKEN, certify

sys.path.insert(0, str(ROOT / "tests" / "deploy"))
from start_script import ENTRY_LIMIT, REFUSED, REPLAY_LIMIT, StartScript, hard_limit  # noqa: E402

ROUNDS = int(os.environ.get("NORIKV_TEST_ROUNDS", "1"))
ONCE_EACH = {1: 1, 2: 1, 3: 1}
NOT_FOUND, OTHER_ERROR = 1, 4  # exit codes of the command
DROPPED = "LsmEngine dropped without calling shutdown()"
UNSYNCED = 0.05  # seconds; the server may lose its last writes in a kill


class Services(contextlib.ExitStack):
    """Four programs that put new keys until the block ends. `confirmed` has the time of each success."""

    def __init__(self, target, **options):
        super().__init__()
        self.confirmed, self._ended = {}, threading.Event()
        callers = [self.enter_context(client(target, transport=transport, **options)) for transport in ["grpc", "h2"] * 2]
        pool = self.enter_context(ThreadPoolExecutor(40))
        self.callback(self._end, [pool.submit(self._write, caller) for caller in callers * 10])

    def _write(self, caller):
        while not self._ended.wait(0.02):
            if caller.call("put", key := unique(), key).verdict == "ok":
                self.confirmed[key] = time.monotonic()

    def _end(self, writers):
        self._ended.set()
        for writer in writers:
            writer.result()

    def await_successes(self, count=300):
        goal = len(self.confirmed) + count
        wait_until(lambda: len(self.confirmed) >= goal, f"{count} puts succeed")

    def missing(self, target):
        with client(target, seconds=PATIENCE) as reader:
            reads = {key: reader.start("get", key) for key in self.confirmed}
            found = {key: read.result(PATIENCE) for key, read in reads.items()}
        assert {outcome.verdict for outcome in found.values()} == {"ok"}, "a read has failed"
        return [key for key, outcome in found.items() if outcome.text != key]


def openings(log):
    shards = re.findall(r"Creating shard ([1-9]\d*)", log)
    return {int(shard): shards.count(shard) for shard in shards}


class WithScript(Case):
    def setUp(self):
        if not os.environ.get("NORIKV_SERVER"):
            self.skipTest("NORIKV_SERVER is not set")

    def script(self, **variables):
        return StartScript(NORIKV.parent, NORIKV_SERVER=os.environ["NORIKV_SERVER"], **variables)

    def terminate(self, script):
        script.process.terminate()
        self.assertEqual(script.wait(), 0, script.log())
        self.assertIn("Shutdown complete", script.log())
        self.assertNotIn("WARNING", script.log())

    def kill(self, script):
        """Returns the time of the kill."""
        server, now = script.child("server.yaml"), time.monotonic()
        os.kill(server, signal.SIGKILL)
        self.assertEqual(script.wait(), 1, script.log())
        self.assertIn("WARNING", script.log())
        self.assertFalse(listens(script.address))
        return now

    def refused(self, script: StartScript, reason: str, status: int = REFUSED, **variables) -> None:
        script.launch(**variables)
        wait_until(lambda: script.process.poll() is not None or listens(script.private_address), "the script ends or starts the server")
        self.assertEqual(script.process.poll(), status, script.log())
        self.assertIn(reason, script.log())


class Deployment(WithScript):
    def restart_under_load(self, stop):
        with self.script() as script:
            script.launch()
            with Services(script) as services:
                services.await_successes()
                opened = [openings(script.log())]
                killed = stop(script)
                restarted = time.monotonic()
                script.start(NORIKV_DAMAGED_DATA="serve" if killed else "refuse")
                services.await_successes()
            opened.append(openings(script.log()))
            # A shard that was opened twice writes to a deleted file, which shows only after another kill.
            missing = set(services.missing(script))
            time.sleep(2 * UNSYNCED)
            self.kill(script)
            script.start(NORIKV_DAMAGED_DATA="serve")
            missing.update(services.missing(script))
            self.kill(script)  # faster than a clean stop
        excused = {key for key in missing if killed and killed - UNSYNCED <= services.confirmed[key] < restarted}
        print(f"{stop.__name__}: openings {opened}; {len(missing)} of {len(services.confirmed)} confirmed puts missing, "
              f"{len(excused)} of them from the last 50 ms", flush=True)
        self.assertEqual(opened, [ONCE_EACH, ONCE_EACH])
        self.assertEqual(missing - excused, set())

    def test_terminated(self):
        """after SIGTERM to the script no shard is opened twice, and no confirmed put is missing"""
        for number in range(ROUNDS):
            with self.subTest(number):
                self.restart_under_load(self.terminate)

    def test_killed(self):
        """after SIGKILL to the server no shard is opened twice, and only puts of the last 50 ms may be missing"""
        for number in range(ROUNDS):
            with self.subTest(number):
                self.restart_under_load(self.kill)

    def test_without_script(self):
        """without the script the lock keeps the same services from opening a shard twice, and from losing puts"""
        for number in range(ROUNDS):
            with self.subTest(number), real_server() as server:
                with Services(server) as services:
                    services.await_successes()
                    server.do("restart")
                    restarted = time.monotonic()
                    services.await_successes()
                self.assertEqual(server.openings(), ONCE_EACH)
                time.sleep(2 * UNSYNCED)
                server.do("restart")  # The loss from a second opening shows only now.
                self.assertEqual([key for key in services.missing(server) if services.confirmed[key] > restarted], [])

    def test_control(self):
        """without the script, services that do not take the lock open a shard twice"""
        for _ in range(10):  # it is a race, which nearly every restart loses
            with real_server() as server:
                with Services(server, confirm="never") as services:
                    services.await_successes()
                    server.do("restart")
                    services.await_successes()
                if max(server.openings().values()) > 1:
                    return
        self.fail("no shard was opened twice")

    def put(self, script: StartScript) -> None:
        with client(script) as writer:
            self.expect(writer.call("put", "key", "value"), "ok")

    def test_output_gone(self) -> None:
        """without a reader of its output the server starts, serves, and saves its shard at the stop"""
        script = self.use(self.script(shards=1))
        reader, writer = os.pipe()
        os.close(reader)
        script.launch(output=writer)
        os.close(writer)
        wait_until(lambda: listens(script.address), "the proxy listens")
        self.put(script)
        self.assertEqual(script.stop(), 0)
        self.assertEqual(len(list(script.data.glob("lsm/**/*.sst"))), 1)

    def test_failed_save(self) -> None:
        """a server that can't write its shard's file has not stopped cleanly"""
        script = self.use(self.script(shards=1))
        script.start("env", "--ignore-signal=XFSZ")
        self.put(script)
        resource.prlimit(script.child("server.yaml"), resource.RLIMIT_FSIZE, (0, 0))  # a full disk would need root
        self.assertEqual(script.stop(), 1)
        self.assertIn("WARNING: the server failed to save a shard", script.log())

    def test_many_connections(self) -> None:
        """more clients than the hard limit of open files leave the server descriptors for its files"""
        script = self.use(self.script(shards=1))
        script.start(*hard_limit(300))
        admitted = int(re.search(r"admits (\d+) of 1000", script.log())[1])
        for _ in range(310):
            connection = self.use(socket.socket())
            connection.setblocking(False)
            connection.connect_ex(endpoint(script.address))
        descriptors = f"/proc/{script.child('server.yaml')}/fd"
        wait_until(lambda: len(os.listdir(descriptors)) > admitted, "the connections arrive")
        time.sleep(1.5)  # time for connections beyond the limit
        self.assertLess(len(os.listdir(descriptors)), admitted + 25)

    def test_proxy_cannot_start(self) -> None:
        """a configuration that only a running HAProxy rejects starts no server"""
        script = self.use(self.script())
        config = script.folder / "proxy.cfg"
        config.write_text(f'listen norikv\n  bind "$NORIKV_LISTEN"\n  bind {script.folder}/missing/socket\n')
        script.launch(NORIKV_PROXY_CONFIG=config)
        self.assertEqual(script.wait(), 1)
        self.assertIn("HAProxy can't start", script.log())
        self.assertEqual(os.listdir(script.data), ["lock"])

    def test_tls(self):
        """with the TLS configuration of the manual only a client with certificate and token is served"""
        script = self.use(self.script(shards=2))
        certify(script.folder, "server", "ca")
        certify(script.folder, "client", "clients-ca")
        (script.folder / "tls.cfg").write_text(documented("haproxy", [("/etc/norikv", script.folder), (TOKEN, "secret")]))
        script.start(NORIKV_PROXY_CONFIG=script.folder / "tls.cfg")
        tls = {"ca": script.folder / "ca.pem", "certificate": script.folder / "client.pem", "key": script.folder / "client.pem.key"}
        self.expect(self.use(client(script, **tls, token="secret")).call("put", "key", "value"), "ok")
        self.expect(self.use(client(script, **tls, token="wrong")).call("get", "key"), "failed", "^unauthenticated")
        self.expect(self.use(client(script, seconds=2)).call("get", "key"), "failed", "TLS")
        self.terminate(script)


class WithCommand(WithScript):
    def norikv(self, script: StartScript, *arguments: str, entries: dict[str, str] | None = None) -> int:
        """Runs the command with `entries` as its input, and returns its exit code."""
        lines = "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in (entries or {}).items())
        url = f"norikv://{script.address}?transport=h2&shards={script.shards}&timeout=20s"
        return subprocess.run([NORIKV, *arguments, "--url", url], input=lines, text=True, env=environment(),
                              stdout=subprocess.DEVNULL, check=False).returncode

    def load(self, script: StartScript, entries: dict[str, str]) -> None:
        self.assertEqual(self.norikv(script, "import", "--format", "json", "-", entries=entries), 0)

    def verify(self, script: StartScript, entries: dict[str, str]) -> None:
        self.assertEqual(self.norikv(script, "verify", "--format", "json", "-", entries=entries), 0)

    def unpack(self, script: StartScript, release: str) -> dict[str, str]:
        """Gives the script a data folder with two shards, and returns its entries."""
        # That release's script and command wrote the archive: an import, a clean restart, a put, a del and a clean stop.
        script.data.mkdir()
        archive = ROOT / "tests" / "deploy" / f"data-{release}.tar.xz"
        subprocess.run(["tar", "--no-same-owner", "-C", script.data, "-xf", archive], check=True)
        return {f"key-{number}": "v" * number**2 for number in range(100) if number != 2} | {"key-1": "changed"}


class StoredData(WithCommand):
    def test_folders_of_releases(self) -> None:
        """the data folder of an earlier release is served with all its keys, and takes writes"""
        for release in ("0.10.0", "0.11.0", "0.12.0", "0.13.0"):
            with self.subTest(release), self.script(shards=2) as script:
                stored = self.unpack(script, release)
                script.start()
                self.verify(script, stored)
                self.assertEqual(self.norikv(script, "get", "key-2"), NOT_FOUND)
                self.load(script, {"key-2": "new"})
                self.assertEqual((script.data / "lsm").stat().st_mode & 0o077, 0)
                self.terminate(script)

    def test_damaged_folder_of_0_11_0(self) -> None:
        """the mark with which release 0.11.0 records a crash still counts"""
        script = self.use(self.script(shards=2))
        self.unpack(script, "0.11.0")
        (script.data / "lsm" / "damaged").touch()
        self.refused(script, "did not stop cleanly")

    def test_data_of_another_server(self) -> None:
        """the folder of another server is refused while that runs, and needs the number that `count-shards` has recorded"""
        script = self.use(self.script(shards=2))
        stored = self.unpack(script, "0.10.0")  # its lock has no proven number
        (script.data / "server.yaml").unlink()
        self.refused(script, "run norikv count-shards")
        config = script.folder / "own.yaml"
        config.write_text(f'{{node_id: node0, data_dir: "{script.data}", rpc_addr: "{script.address}", '
                          f'http_addr: "{script.http_address}", cluster: {{seed_nodes: [], total_shards: 2}}}}')
        with subprocess.Popen([os.environ["NORIKV_SERVER"], config], stdout=subprocess.DEVNULL) as server:
            try:
                wait_until(lambda: listens(script.address), "the server listens")
                self.assertEqual(self.norikv(script, "count-shards"), 0)
                self.refused(script, f"process {server.pid} has its files open", status=1)
            finally:
                server.send_signal(signal.SIGINT)
        self.refused(script, "total_shards: 2", NORIKV_SHARDS=4)
        script.start()
        self.verify(script, stored)
        self.kill(script)

    def test_idle_crash(self) -> None:
        """a server that was only read has all its keys after a crash, but its missing shard is refused"""
        script = self.use(self.script(shards=2))
        stored = self.unpack(script, "0.11.0")
        for _ in range(2):
            script.start()
            self.verify(script, stored)
            self.kill(script)
        (script.data / "lsm" / "shard-1").rename(script.folder / "aside")
        self.refused(script, "shard 1 is missing", NORIKV_DAMAGED_DATA="discard")

    def test_large_entry(self) -> None:
        """the largest entry survives a restart; with one byte more the script warns and refuses, and the server would fail"""
        key = "k" * 1024
        largest = {key: "v" * (ENTRY_LIMIT - len(key))}
        script = self.use(self.script(shards=1))
        script.start()
        self.load(script, largest)
        self.terminate(script)
        script.start()
        self.verify(script, largest)
        self.assertEqual(self.norikv(script, "import", "--allow-large", "--format", "json", "-", entries={key: largest[key] + "v"}), 0)
        wait_until(lambda: "received an entry of about" in script.log(), "the script warns")
        self.kill(script)
        self.refused(script, "received an entry of about")
        alone = subprocess.run([os.environ["NORIKV_SERVER"], script.data / "server.yaml"], capture_output=True, text=True,
                               timeout=PATIENCE, check=False)
        self.assertIn("Incomplete record", alone.stderr)

    def test_crash(self) -> None:
        """a crash is refused once a key of the user is stored, and `discard` then gives an empty store that works"""
        script = self.use(self.script(shards=1))
        script.start()
        self.load(script, {"norikv-client/offset/0/0": "own"})
        self.kill(script)
        script.start()
        self.load(script, {"key": "value"})
        self.kill(script)
        self.refused(script, "did not stop cleanly")
        script.start(NORIKV_DAMAGED_DATA="discard")
        self.assertEqual(self.norikv(script, "get", "key"), NOT_FOUND)
        self.load(script, {"key": "again"})

    def test_limit(self) -> None:
        """just below the limit a restarted shard works; just beyond it the script refuses, and the server would drop writes"""
        one_percent = {f"key-{number}": "v" * (REPLAY_LIMIT // 1000 - len("key-0") - 64) for number in range(10)}
        entries = {f"{percent}-{key}": value for percent in range(98) for key, value in one_percent.items()}
        script = self.use(self.script(shards=1))
        script.start()
        self.load(script, entries)
        wait_until(lambda: re.search(r"shard 0 has received 9\d %", script.log()), "the script warns")
        self.assertEqual(script.stop(), 0)
        script.start()
        self.verify(script, entries)
        for _ in range(2):
            self.load(script, one_percent)
        self.assertEqual(script.stop(), 0)
        self.refused(script, "more writes than survive a restart")
        script.start(NORIKV_DAMAGED_DATA="serve")
        self.verify(script, entries | one_percent)
        self.assertEqual(self.norikv(script, "put", "key", "value"), OTHER_ERROR)
        self.assertIn("Critical system pressure", script.log())


class Replays(WithCommand):
    def with_long_log(self) -> StartScript:
        """Shard 1 needs seconds for its replay. Repeating a log stands for many writes."""
        script = self.use(self.script(shards=2))
        script.start()
        self.load(script, {KEY_OF_SHARD_1: "value"})
        self.terminate(script)
        log = script.data / "lsm" / "shard-1" / "wal" / "000000.wal"
        log.write_bytes(log.read_bytes() * 50_000)
        return script

    def await_replay(self, script: StartScript) -> None:
        wait_until(lambda: "Creating shard 1" in script.log(), "the replay begins")
        time.sleep(0.3)  # the server opens another log first
        self.assertNotIn("Shard 1 created", script.log(), "the replay is too short for this test")

    def test_stop_during_start(self) -> None:
        """a stop during the start lets the replay finish, and an undisturbed start opens the shard once"""
        script = self.with_long_log()
        script.launch()
        self.await_replay(script)
        self.terminate(script)
        self.assertIn("Shard 1 created", script.log())
        script.start()
        self.assertEqual(openings(script.log()), {1: 1})
        self.kill(script)
        self.assertNotIn(DROPPED, script.log())

    def test_cancelled_replay(self) -> None:
        """the data is damaged once a killed program has made the server drop an engine"""
        script = self.with_long_log()
        # This command keeps the start from opening a shard.
        (script.folder / "norikv").write_text(f'#!/bin/sh\n[ "$1" != warm ] || exec sleep {2 * PATIENCE}\nexec "{NORIKV}" "$@"\n')
        (script.folder / "norikv").chmod(0o755)
        script.launch(PATH=f"{script.folder}:{os.environ['PATH']}")
        wait_until(lambda: listens(script.private_address), "the server listens")
        with subprocess.Popen([NORIKV, "get", KEY_OF_SHARD_1, "--nodes", script.private_address, "--timeout", "60s"],
                              env=environment()) as reader:
            try:
                self.await_replay(script)
            finally:
                reader.kill()
        wait_until(lambda: DROPPED in script.log(), "the server drops the engine")
        self.assertEqual(script.stop(), 1)
        self.refused(script, "dropped a shard's engine")


if __name__ == "__main__":
    main()

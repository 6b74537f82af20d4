"""deploy/norikv-start with stand-ins for its three programs: its output, its limits, and its checks of the data folder."""

import os
import pty
import re
import resource
import signal
from pathlib import Path

from start_script import WithStandIns, hard_limit

from programs import listens, main, wait_until


class Output(WithStandIns):
    def test_reader_gone(self) -> None:
        """the server can log its stop after the terminal has closed, the reader has ended, or the script was killed"""
        (self.folder / "last-words").write_text("more than a pipe holds\n" * 4000)
        for channel, number in [(pty.openpty, signal.SIGHUP), (os.pipe, signal.SIGINT), (os.pipe, signal.SIGKILL)]:
            with self.subTest(number.name):
                (self.folder / "events").write_text("")
                reader, writer = channel()
                self.script.launch(output=writer)
                wait_until(lambda: listens(self.script.address) and listens(self.script.private_address), "both listen")
                os.close(writer)
                os.close(reader)
                os.killpg(self.script.process.pid, number)
                self.assertEqual(self.script.wait(), -number if number == signal.SIGKILL else 0)
                self.await_event("server ends")

    def test_streams(self) -> None:
        """the server's two streams stay apart, and are complete before the script's last line"""
        self.start("sh", "-c", f'exec "$0" >"{self.folder}/output"')
        self.stop()
        self.assertEqual((self.folder / "output").read_text(), "the server's last words\n")
        self.assertRegex(self.script.log(), "error output\n.*stopped cleanly\n$")

    def test_failed_save(self) -> None:
        """a shard that was not saved makes the stop unclean, and this run and the next advise a reload"""
        for line in ("WARN Failed to shutdown shard 2", "ERROR Failed to apply entry: No space left on device (os error 28)"):
            (self.folder / "last-words").write_text(line)
            self.start()
            self.stop(1)
            self.assertRegex(self.script.log(), "WARNING: the server failed to save.*Reload the data")
            self.assertNotIn("stopped cleanly", self.script.log())
        self.assertIn("keys may be missing already", self.script.log())
        self.assertRegex(self.script.log(), "WARNING: the last run.*verify can't detect.*Reload the data")


class Proxy(WithStandIns):
    def admitted(self) -> int | None:
        """The number of connections on HAProxy's command line."""
        found = re.search(r" -n (\d+)", (self.folder / "proxy.arguments").read_text())
        return int(found[1]) if found else None

    def config(self, text: str) -> Path:
        (self.folder / "own.cfg").write_text(text)
        return self.folder / "own.cfg"

    def test_soft_limit(self) -> None:
        """a low soft limit of open files is raised, and all connections are admitted"""
        self.start("prlimit", "--nofile=1024:4096", NORIKV_SHARDS=2)
        self.assertEqual(resource.prlimit(self.script.child("server.yaml"), resource.RLIMIT_NOFILE), (4096, 4096))
        self.assertIsNone(self.admitted())
        self.assertNotIn("WARNING", self.script.log())

    def test_hard_limit(self) -> None:
        """at the hard limit fewer connections are admitted, with a warning, but never more than the user has set"""
        self.refused("too low", *hard_limit(40))
        self.start(*hard_limit(1024))
        self.assertIn(self.admitted(), range(300, 1024 - 4 * 132))
        self.assertRegex(self.script.log(), f"WARNING.* {self.admitted()} of 1000 connections")
        self.stop()
        self.start(*hard_limit(1024), NORIKV_PROXY_CONFIG=self.config("global\n  maxconn 50\n"))
        self.assertIsNone(self.admitted())

    def test_cannot_start(self) -> None:
        """if the proxy can't start, the server is not started and nothing is recorded"""
        (self.folder / "fail-trial").touch()
        self.refused("the proxy's reason\n.*HAProxy can't start")
        self.assertEqual(sorted(os.listdir(self.script.data)), ["haproxy.cfg", "lock"])

    def test_shortened_token(self) -> None:
        """a token that HAProxy would cut short at a $ causes a warning, which does not show it"""
        (self.folder / "fail-trial").touch()  # ends each run early
        for token, warns in [('"Bearer ab$secret"', True), ('"Bearer ${secret}"', True), ("'Bearer ab$secret'", False),
                             (r'"Bearer ab\$secret"', False), ('"Bearer ${TOKEN}"', False)]:
            with self.subTest(token):
                self.refused("can't start", NORIKV_PROXY_CONFIG=self.config(f"acl known hdr(a) {token}\n"), TOKEN="set")
                self.assertEqual("single quotes" in self.script.log(), warns)
                self.assertNotIn("secret", self.script.log())


class Data(WithStandIns):
    def shard(self, number: int, writes: bytes = b"") -> Path:
        """Makes a shard's log of writes, as the server would."""
        log = self.script.data / "lsm" / f"shard-{number}" / "wal" / "000000.wal"
        log.parent.mkdir(parents=True, exist_ok=True)
        log.write_bytes(writes.ljust(1000, b"\0"))
        return log

    def record(self, shards: int) -> None:
        (self.script.data / "server.yaml").write_text(f"cluster:\n  total_shards: {shards}\n")

    def test_disproved_number(self) -> None:
        """too few shards for the folders of another server are refused, and not recorded"""
        self.shard(2, b"key")
        self.shard(10)
        self.refused("at least 11 shards", NORIKV_SHARDS=10)
        self.assertEqual(sorted(os.listdir(self.script.data)), ["lock", "lsm"])

    def test_wrong_guess(self) -> None:
        """a number that can't be checked causes a warning, and can be corrected until something but the lock is written"""
        self.shard(0, b"key")
        self.shard(1)
        self.start()
        self.assertRegex(self.script.log(), "WARNING.*2 or more shards.*can't check")
        self.shard(3)
        lock = b"\x1a\x2e\0norikv-client/lock/1423588version=1;state=free;owner=ab;write=3;max_shards=4;"
        self.shard(0, b"key" + lock + b"\n\0\xff1" + lock + b"a=\0\0")  # Checksums can have any bytes.
        self.stop()
        self.refused("at least 2 shards", NORIKV_SHARDS=1)
        self.start(NORIKV_SHARDS=2)
        self.shard(1, b"new key")
        self.stop()
        self.refused("total_shards: 2")
        self.start(NORIKV_SHARDS=2)
        self.assertNotIn("WARNING", self.script.log())

    def test_wrong_record(self) -> None:
        """a recorded number that the data disproves is refused, and the right one is accepted"""
        self.shard(3, b"key")
        self.record(2)
        self.refused("at least 4 shards", NORIKV_SHARDS=2)
        self.start()

    def test_open_files(self) -> None:
        """nothing starts while a process has a file of the server open under any name; other files do not matter"""
        os.link(self.shard(0), self.folder / "other name")
        with (self.folder / "other name").open("a"):
            self.refused(f"process {os.getpid()} has its files open")
        with (self.script.data / "notes").open("a"):
            self.start()

    def test_more_shards_than_disk(self) -> None:
        """shards that do not fit on the disk are refused, and not recorded"""
        (self.folder / "df").unlink()
        self.refused("needs 256000000000 MiB", NORIKV_SHARDS=10**9)
        self.assertEqual(os.listdir(self.script.data), ["lock"])

    def test_existing_shards(self) -> None:
        """shards that are on the disk need no free space, and a folder of 0.5.0 starts without a warning"""
        self.report_free_space(0)
        for number in range(3):
            self.shard(number, b"key")
        self.record(4)
        self.refused("needs 256 MiB")
        self.shard(3)
        self.start()
        self.assertNotIn("WARNING", self.script.log())


if __name__ == "__main__":
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # under nohup the script would inherit an ignored signal, which it can't trap
    main()

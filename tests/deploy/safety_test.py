"""deploy/norikv-start with stand-ins for its three programs: its output, its limits, and its checks of the data folder."""

import os
import pty
import re
import resource
import shutil
import signal
import time
import unittest
from pathlib import Path

from start_script import REFUSED, RELEASE, WithStandIns, hard_limit, lock, write

from programs import ROOT, listens, main, wait_until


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
            self.start(NORIKV_DAMAGED_DATA="discard")
            self.shard(0, write(b"key"))
            self.stop(1)
            log = self.script.log()
            self.assertRegex(log, "WARNING: the server failed to save.*\n.*Reload the data")
            self.assertNotIn("stopped cleanly", log)
            self.refused("did not stop cleanly.*verify can't detect.*Reload the data", status=REFUSED)
        self.assertIn("keys may be missing already", log)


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
        """a token that HAProxy would cut short at a $ is refused, with a message that does not show it"""
        (self.folder / "fail-trial").touch()  # ends each run early
        start = "global\n  setenv OWN a\n  presetenv PRESET b\n# setenv secret c\n  setenv secrets d\n"
        for token, is_cut in [('"Bearer ab$secret"', True), ('"Bearer ${secret}"', True), ("'Bearer ab$secret'", False),
                              ('"Bearer ab$secret-cd"', True), (r'"Bearer a\"b$secret"', True), ('"Bearer ${secret-ab}"', False),
                              (r'"Bearer ab\$secret"', False), ('"Bearer ${TOKEN}"', False), ('"Bearer $OWN${PRESET}"', False)]:
            with self.subTest(token):
                self.refused("single quotes" if is_cut else "can't start", status=REFUSED if is_cut else 1,
                             NORIKV_PROXY_CONFIG=self.config(f"{start}acl known hdr(a) {token}\n"), TOKEN="set")
                self.assertNotIn("secret", self.script.log())

    def test_placeholder_token(self) -> None:
        """the token of the manual is refused, also in a folder of files, unless it stands in a comment"""
        (self.folder / "conf.d").mkdir()
        for path in (self.folder / "own.cfg", self.folder / "conf.d"):
            file = path / "token.cfg" if path.is_dir() else path
            file.write_text("acl known hdr(a) 'Bearer a#b' 'Bearer REPLACE-WITH-A-SECRET' # change it\n")
            self.refused("replace the published token", status=REFUSED, NORIKV_PROXY_CONFIG=path)
        self.start(NORIKV_PROXY_CONFIG=self.config("# REPLACE-WITH-A-SECRET\nacl known hdr(a) 'Bearer ab' # was REPLACE-WITH-A-SECRET\n"))


class Programs(WithStandIns):
    def test_older_command(self) -> None:
        """a command of an earlier release is refused before anything is written, and one of a later release is accepted"""
        major, minor, patch = map(int, RELEASE.split("."))
        self.assertIn(f"\nrelease={RELEASE} ", (ROOT / "deploy" / "norikv-start").read_text())
        for version in ("0.9.11", f"{major}.{minor - 1}.{patch + 1}", "of another project"):
            (self.folder / "version").write_text(version)
            self.refused(f"is of release {version}|is not the command", status=REFUSED)
            self.assertFalse(self.script.data.exists())
        (self.folder / "version").write_text(f"{major}.{minor + 100}.0")
        self.start()

    def test_idle(self) -> None:
        """while the server runs, Perl is started once a second"""
        starts = self.folder / "starts"
        (self.folder / "perl").write_text(f"#!/bin/sh\necho >>'{starts}'\nexec {shutil.which('perl')} \"$@\"\n")
        (self.folder / "perl").chmod(0o755)
        self.start()
        starts.write_text("")
        began = time.monotonic()
        wait_until(lambda: len(starts.read_text()) >= 5, "five logs have been read")
        self.assertGreater(time.monotonic() - began, 2)


class Privacy(WithStandIns):
    def mode(self, name: str) -> int:
        return (self.script.data / name).stat().st_mode & 0o777

    def test_new_data(self) -> None:
        """only the script's user can enter a new data folder, and the folders that the server makes"""
        self.start("sh", "-c", 'umask 022; exec "$0"')
        self.assertEqual([self.mode("."), self.mode("lsm")], [0o700, 0o700])

    def test_existing_data(self) -> None:
        """existing values are closed to other users, and the folder around them keeps its mode"""
        for name in (".", "lsm", "raft"):
            (self.script.data / name).mkdir()
            (self.script.data / name).chmod(0o775)
        self.start()
        self.assertEqual([self.mode("."), self.mode("lsm"), self.mode("raft")], [0o775, 0o700, 0o700])

    @unittest.skipUnless(os.geteuid() == 0, "only root can give a folder to another user")
    def test_foreign_folder(self) -> None:
        """a folder of another user starts, with a warning only if the values in it can't be closed to others"""
        without_privileges = ["setpriv", "--bounding-set=-fowner,-dac_override"]
        self.script.data.mkdir()
        for folder, warns in [(self.script.data, False), (self.script.data / "lsm", True)]:
            os.chown(folder, 65534, 65534)
            folder.chmod(0o777)
            self.start(*without_privileges)
            self.assertEqual("other users may be able to read" in self.script.log(), warns)
            self.assertEqual(self.mode("lsm"), 0o777 if warns else 0o700)
            self.stop()


class Data(WithStandIns):
    def record(self, shards: int) -> None:
        """Leaves the files of a start that has not opened all shards."""
        (self.script.data / "opened").touch()
        (self.script.data / "server.yaml").write_text(f"cluster:\n  total_shards: {shards}\n")

    def test_number_in_lock(self) -> None:
        """data of another server needs the last number in its lock, and another one is not recorded"""
        self.shard(0, lock(4) + lock(2) + write(b"norikv-client/lock/1423588", b"version=1;max_shards=8;") + write(b"key", b";shards=4;"))
        self.shard(1)
        for shards in (1, 4, 8):
            self.refused(f"total_shards: 2; with NORIKV_SHARDS={shards}", status=REFUSED, NORIKV_SHARDS=shards)
        self.assertEqual(sorted(os.listdir(self.script.data)), ["lock", "lsm"])
        self.start(NORIKV_SHARDS=2)
        self.assertNotIn("WARNING", self.script.log())

    def test_no_number(self) -> None:
        """keys without a recorded number are refused and not discarded, and the message says how to record it"""
        log = self.shard(0, write(b"key"))
        self.refused("run norikv count-shards", status=REFUSED, NORIKV_DAMAGED_DATA="discard")
        self.assertTrue(log.exists())

    def test_numbers_disagree(self) -> None:
        """if server.yaml and the lock disagree, neither number starts or discards the data, and the advice works"""
        log = self.shard(0, lock(2) + write(b"key"))
        self.record(4)
        (self.script.data / "lsm" / "damaged").touch()
        for shards in (2, 4):
            self.refused("server.yaml has 4 .* delete that file and set NORIKV_SHARDS=2", status=REFUSED,
                         NORIKV_SHARDS=shards, NORIKV_DAMAGED_DATA="discard")
        self.assertTrue(log.exists())
        (self.script.data / "server.yaml").unlink()
        self.start(NORIKV_SHARDS=2, NORIKV_DAMAGED_DATA="serve")

    def test_wrong_record(self) -> None:
        """a recorded number that the user's keys disprove is refused, until a client has counted the right one"""
        self.shard(2, write(b"key"))
        self.shard(10, write(b"key"))
        self.shard(11, write(b"norikv-client/offset/1/2"))
        self.record(4)
        self.refused("at least 11 shards", status=REFUSED)
        (self.script.data / "server.yaml").unlink()
        self.shard(0, lock(11))
        self.start(NORIKV_SHARDS=11)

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
            self.shard(number, write(b"key"))
        self.record(4)
        self.refused("needs 256 MiB")
        self.shard(3)
        (self.script.data / "opened").unlink()
        self.start()
        self.assertNotIn("WARNING", self.script.log())


if __name__ == "__main__":
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # under nohup the script would inherit an ignored signal, which it can't trap
    main()

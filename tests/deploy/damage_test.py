"""deploy/norikv-start with stand-ins for its three programs: which data counts as damaged, and what happens to it."""

import os
import shutil
import signal
import time
from pathlib import Path

from start_script import DROPPED, ENTRY_LIMIT, READY, REFUSED, REPLAY_LIMIT, UNPRIVILEGED, WithStandIns, write

from programs import listens, main, wait_until

CRASHED = "damaged, because the server once did not stop cleanly.*Reload the data.*norikv import"
OVERFULL = "damaged, because shard 1 has received more writes than survive a restart.*Reload the data.*norikv import"
OVERSIZED = "damaged, because shard 1 has received an entry of about 128 KiB or more"
OWN_WRITES = write(b"norikv-client/lock/1423588", b"version=1;state=free;") + write(b"norikv-client/offset/1/2", ttl_ms=60_000)


def writes_of(replay_size: int, value_size: int = 60_000) -> bytes:
    """Writes that take exactly `replay_size` in the server's memory. The last value is longer, to make up the rest."""
    count, rest = divmod(replay_size, len(b"key") + value_size + 64)
    return write(b"key", bytes(value_size)) * (count - 1) + write(b"key", bytes(value_size + rest))


class WithData(WithStandIns):
    def setUp(self) -> None:
        super().setUp()
        for number in range(4):
            self.shard(number)
        self.start()

    def crash(self) -> None:
        os.kill(self.script.child("server.yaml"), signal.SIGKILL)
        self.assertEqual(self.script.wait(), 1)
        (self.folder / "events").write_text("")

    def flush(self, number: int = 1) -> Path:
        table = self.script.data / "lsm" / "shard-0" / f"sst-{number:06}.sst"
        table.touch()
        return table

    def restart_with_keys(self) -> None:
        for number in range(4):
            self.shard(number, write(b"key"))
        self.flush()
        self.stop()
        self.start()

    def lose_power(self) -> None:
        """Leaves the data folder as it is now, without a process."""
        mark = (self.script.data / "running").read_bytes()
        self.stop()
        (self.script.data / "running").write_bytes(mark)

    def starts_without_warning(self, **variables) -> None:
        self.start(**variables)
        self.assertNotIn("WARNING", self.script.log())


class Crash(WithData):
    def test_power_failure(self) -> None:
        """data is refused, again and again, if the script has had no chance to notice the crash"""
        self.stop()
        self.shard(2, OWN_WRITES + write(b"key", b"norikv-client/"))
        (self.script.data / "running").touch()  # 0.10.0 leaves the same file
        for _ in range(2):
            self.refused(CRASHED, status=REFUSED)

    def test_mark_stays(self) -> None:
        """damaged data is served on request, with a warning, and is still refused after a clean stop"""
        self.shard(0, write(b"key"))
        self.crash()
        self.start(NORIKV_DAMAGED_DATA="serve")
        self.assertRegex(self.script.log(), "WARNING: .*damaged.*It is served")
        self.stop()
        self.refused(CRASHED, status=REFUSED)

    def test_mark_goes_with_data(self) -> None:
        """the mark disappears with the server's folder, and returns with it"""
        self.shard(0, write(b"key"))
        self.crash()
        (self.script.data / "lsm").rename(self.script.folder / "aside")
        (self.script.data / "opened").unlink()
        self.starts_without_warning()
        self.stop()
        shutil.rmtree(self.script.data / "lsm")
        (self.script.folder / "aside").rename(self.script.data / "lsm")
        self.refused(CRASHED, status=REFUSED)

    def test_own_keys(self) -> None:
        """a crash does no harm while the shards have only the client's own keys, also if an earlier stop has saved those"""
        for number in range(4):
            self.shard(number, OWN_WRITES)
        self.flush()
        self.stop()
        self.start()
        self.crash()
        self.starts_without_warning()

    def test_flush_of_own_keys(self) -> None:
        """a crash after a flush is refused even without a key of the user, because later keys would vanish"""
        self.shard(0, OWN_WRITES)
        self.flush()
        self.crash()
        self.refused(CRASHED, status=REFUSED)

    def test_idle_run(self) -> None:
        """a crash does no harm in a run that has written only the client's own keys, also if a copy changes the files' times"""
        self.restart_with_keys()
        self.shard(0, write(b"key") + OWN_WRITES)
        self.crash()
        self.starts_without_warning(NORIKV_DAMAGED_DATA="discard")
        self.lose_power()
        self.flush().touch()
        self.starts_without_warning(NORIKV_DAMAGED_DATA="discard")

    def test_write_after_restart(self) -> None:
        """one write of the user in the crashed run is damage"""
        self.restart_with_keys()
        self.shard(3, 2 * write(b"key"))
        self.lose_power()
        self.refused(CRASHED, status=REFUSED)

    def test_compaction_after_restart(self) -> None:
        """a new file of the crashed run is damage, whatever its time"""
        self.restart_with_keys()
        os.utime(self.flush(2), (0, 0))
        self.lose_power()
        self.refused(CRASHED, status=REFUSED)

    def test_start_of_0_11_0(self) -> None:
        """a crash during a start under release 0.11.0 is damage only if the server has written a file since"""
        self.restart_with_keys()
        self.stop()
        (self.script.data / "starting").touch()
        self.starts_without_warning()
        self.stop()
        (self.script.data / "starting").touch()
        os.utime(self.script.data / "starting", (0, 0))
        self.refused(CRASHED, status=REFUSED)

    def test_failed_start(self) -> None:
        """a server that fails before clients are admitted leaves sound data sound, so that not even `discard` deletes it"""
        log = self.shard(0, write(b"key"))
        self.flush()
        self.stop()
        switches = [self.folder / "fail-server", self.folder / "hold-warm"]
        for switch in switches:
            switch.touch()
        (self.folder / "first-words").write_text(DROPPED)  # the real server logs that if it can't bind its HTTP port
        self.script.launch()
        self.assertEqual(self.script.wait(), 1)
        for switch in switches:
            switch.unlink()
        (self.folder / "first-words").write_text("")
        self.starts_without_warning(NORIKV_DAMAGED_DATA="discard")
        self.assertTrue(log.exists())

    def test_discard(self) -> None:
        """on request damaged data is deleted and leaves nothing behind, while other files stay and the shards may change"""
        (self.script.data / "notes").touch()
        (self.script.data / "raft" / "shard-0").mkdir(parents=True)
        self.shard(1, write(b"key"))
        self.crash()
        self.start(NORIKV_DAMAGED_DATA="discard", NORIKV_SHARDS=8)
        self.assertRegex(self.script.log(), "WARNING: .*damaged.*It is deleted")
        self.stop()
        self.assertEqual(sorted(path.name for path in self.script.data.rglob("*")),
                         ["000000.wal", "haproxy.cfg", "lock", "lsm", "notes", "opened", "raft", "server.yaml", "shard-0", "wal"])
        self.starts_without_warning(NORIKV_SHARDS=8)


class DroppedEngine(WithData):
    def test_during_start(self) -> None:
        """no client is admitted after the server has dropped an engine, not even if damaged data is served"""
        self.stop()
        (self.folder / "first-words").write_text(READY + DROPPED)
        (self.folder / "hold-warm").touch()
        self.script.launch()
        wait_until((self.script.data / "lsm" / "damaged").exists, "the mark is made while the server runs", seconds=20)
        (self.folder / "hold-warm").unlink()
        self.assertEqual(self.script.wait(), 1)
        self.assertNotIn("proxy starts", self.events())
        (self.folder / "events").write_text("")
        self.refused("dropped a shard's engine", status=REFUSED)
        (self.folder / "first-words").write_text("")
        self.start(NORIKV_DAMAGED_DATA="serve")
        Path(f"/proc/{self.script.child('server.yaml')}/fd/1").write_text(READY + DROPPED)
        wait_until(lambda: self.script.process.poll() is not None, "the script ends", seconds=20)
        self.assertEqual(self.script.wait(), 1)

    def test_while_serving(self) -> None:
        """a server that drops an engine while it serves clients is stopped"""
        Path(f"/proc/{self.script.child('server.yaml')}/fd/1").write_text(READY + DROPPED)
        wait_until(lambda: self.script.process.poll() is not None, "the script ends", seconds=20)
        self.assertEqual((self.script.wait(), self.events()[-2:]), (1, ["server gets SIGINT", "server ends"]))

    def test_at_stop(self) -> None:
        """a stop at which the server drops an engine is not clean"""
        (self.folder / "last-words").write_text(READY + DROPPED)
        self.stop(1)
        self.assertNotIn("stopped cleanly", self.script.log())
        self.refused("dropped a shard's engine", status=REFUSED)


class OutOfSight(WithData):
    def test_unreadable(self) -> None:
        """a start that can't read a part of the data neither removes the mark of a crash nor discards anything"""
        log = self.shard(1, write(b"key"))
        self.lose_power()
        for path in (self.script.data / "running", self.script.data / "lsm", log.parents[1], log.parent, log):
            for mode in (0, 0o600) if path.is_dir() else (0,):
                with self.subTest(path=path.name, mode=mode):
                    path.chmod(mode)
                    try:
                        self.refused("can't read", *UNPRIVILEGED, NORIKV_DAMAGED_DATA="discard")
                    finally:
                        path.chmod(0o700)
        self.refused(CRASHED, status=REFUSED)

    def test_root_of_disk(self) -> None:
        """the folder lost+found does not have to be readable"""
        self.stop()
        (self.script.data / "lsm" / "lost+found").mkdir(mode=0)
        self.start(*UNPRIVILEGED)

    def test_missing(self) -> None:
        """a start without a shard, its log or all shards is refused, and changes neither the data nor its marks"""
        self.restart_with_keys()
        self.lose_power()
        for name in ("lsm/shard-2", "lsm/shard-0/wal/000000.wal", "lsm"):
            (self.script.data / name).rename(self.script.folder / "aside")
            for choice in ("refuse", "serve", "discard"):
                self.refused("shard [02] is missing", status=REFUSED, NORIKV_DAMAGED_DATA=choice)
            (self.script.folder / "aside").rename(self.script.data / name)
        self.starts_without_warning()

    def test_lost(self) -> None:
        """the message's advice starts the other shards, with a warning"""
        self.restart_with_keys()
        self.stop()
        shutil.rmtree(self.script.data / "lsm" / "shard-2")
        self.refused("make .*/opened an empty file", status=REFUSED)
        (self.script.data / "opened").write_text("")
        self.start()
        self.assertRegex(self.script.log(), "WARNING: .* lacks 1 of its 4 shards")

    def test_earlier_release(self) -> None:
        """in a folder of 0.11.0, which has no list of shards, keys or the mark of a run prove that all were opened"""
        self.restart_with_keys()
        self.stop()
        (self.script.data / "opened").unlink()
        (self.script.data / "lsm" / "shard-2").rename(self.script.folder / "shard")
        self.refused("shard 2 is missing", status=REFUSED)
        (self.script.folder / "shard").rename(self.script.data / "lsm" / "shard-2")

        (self.script.data / "running").touch()
        (self.script.data / "adopted").touch()
        (self.script.data / "lsm").rename(self.script.folder / "aside")
        self.refused("shard 0 is missing", status=REFUSED)
        (self.script.folder / "aside").rename(self.script.data / "lsm")
        self.refused(CRASHED, status=REFUSED)

    def test_earlier_release_with_failed_start(self) -> None:
        """a start that fails does not make the script forget which shards a folder of 0.11.0 has"""
        self.restart_with_keys()
        self.stop()
        (self.script.data / "opened").unlink()
        (self.folder / "fail-warm").touch()
        self.script.launch()
        self.assertEqual(self.script.wait(), 1)
        (self.folder / "fail-warm").unlink()
        (self.folder / "events").write_text("")
        shutil.rmtree(self.script.data / "lsm" / "shard-2")
        self.refused("shard 2 is missing", status=REFUSED)

    def test_never_opened(self) -> None:
        """the shards that an interrupted first start has not opened are not missed"""
        self.stop()
        shutil.rmtree(self.script.data)
        (self.folder / "hold-warm").touch()
        self.script.launch()
        wait_until(lambda: listens(self.script.private_address), "the server listens")
        self.stop()
        (self.folder / "hold-warm").unlink()
        self.starts_without_warning()


class LargeEntry(WithData):
    def test_limit(self) -> None:
        """the largest entry that the server can replay is served, and one byte more is damage that `serve` can't serve"""
        self.stop()
        key = b"k" * 1024
        self.shard(1, write(key, bytes(ENTRY_LIMIT - len(key))))
        self.starts_without_warning()
        self.stop()
        log = self.shard(1, write(key, bytes(ENTRY_LIMIT - len(key) + 1)) + write(key))
        for choice in ("refuse", "serve"):
            self.refused(OVERSIZED, status=REFUSED, NORIKV_DAMAGED_DATA=choice)
        self.start(NORIKV_DAMAGED_DATA="discard")
        self.assertFalse(log.exists())

    def test_warning(self) -> None:
        """the script warns once while the keys can still be exported, and leaves the server running"""
        self.shard(1, write(b"key", bytes(200_000)))
        wait_until(lambda: OVERSIZED in self.script.log(), "the script warns", seconds=20)
        time.sleep(1.5)  # time for the script to read that log again
        self.assertEqual((self.script.log().count("WARNING"), self.events()), (1, []))


class Limit(WithData):
    def test_limit(self) -> None:
        """a shard is served up to the limit and refused beyond it, whatever the size of its values"""
        self.stop()
        for value_size in (100, 60_000):
            with self.subTest(value_size):
                self.shard(1, writes_of(REPLAY_LIMIT + 1, value_size))
                self.refused(OVERFULL, status=REFUSED)
                self.shard(1, writes_of(REPLAY_LIMIT, value_size))
                self.start()
                self.stop()

    def test_each_shard_counts_alone(self) -> None:
        """shards below half of the limit cause no warning, although their sum exceeds it"""
        for number in range(3):
            self.shard(number, writes_of(REPLAY_LIMIT * 49 // 100))
        self.stop()
        self.starts_without_warning()

    def test_warnings(self) -> None:
        """the script warns while the server runs, once for each step, and says at the stop that the data is damaged"""
        step = writes_of(REPLAY_LIMIT * 55 // 100 + 1)
        for count in (1, 2):
            self.shard(1, step * count)
            wait_until(lambda: f"WARNING: shard 1 has received {55 * count} %" in self.script.log(), "the script warns", seconds=30)
        self.stop()
        self.assertEqual(self.script.log().count("Plan a reload"), 2)
        self.assertRegex(self.script.log(), "stopped cleanly\n.*WARNING: .*" + OVERFULL)

    def test_warning_at_start(self) -> None:
        """a start beyond half of the limit warns before the server is ready"""
        self.shard(1, writes_of(REPLAY_LIMIT * 6 // 10))
        self.stop()
        self.start()
        self.assertRegex(self.script.log(), "WARNING: shard 1 has received 60 %.*\n.*ready")

    def test_choices(self) -> None:
        """data beyond the limit is served or deleted on request"""
        log = self.shard(1, writes_of(REPLAY_LIMIT + 1))
        self.stop()
        for choice, stays in [("serve", True), ("discard", False)]:
            self.start(NORIKV_DAMAGED_DATA=choice)
            self.stop()
            self.assertEqual(log.exists(), stays)
        self.assertNotIn("Plan a reload", self.script.log())


if __name__ == "__main__":
    main()

"""deploy/norikv-start with stand-ins for its three programs: which data counts as damaged, and what happens to it."""

import os
import shutil
import signal
from pathlib import Path

from start_script import REFUSED, REPLAY_LIMIT, WithStandIns, write

from programs import main, wait_until

CRASHED = "damaged, because the server once did not stop cleanly.*Reload the data.*norikv import"
OVERFULL = "damaged, because shard 1 has received more writes than survive a restart.*Reload the data.*norikv import"
OWN_WRITES = write(b"norikv-client/lock/1423588", b"version=1;state=free;") + write(b"norikv-client/offset/1/2", ttl_ms=60_000)


def writes_of(replay_size: int, value_size: int = 100_000) -> bytes:
    """Writes that take exactly `replay_size` in the server's memory. The last value is longer, to make up the rest."""
    count, rest = divmod(replay_size, len(b"key") + value_size + 64)
    return write(b"key", bytes(value_size)) * (count - 1) + write(b"key", bytes(value_size + rest))


class WithData(WithStandIns):
    def setUp(self) -> None:
        super().setUp()
        self.start()

    def crash(self) -> None:
        os.kill(self.script.child("server.yaml"), signal.SIGKILL)
        self.assertEqual(self.script.wait(), 1)
        (self.folder / "events").write_text("")

    def flush(self) -> Path:
        table = self.script.data / "lsm" / "shard-0" / "sst-000001.sst"
        table.touch()
        return table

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

    def test_failed_start(self) -> None:
        """a server that fails before clients are admitted leaves sound data sound, so that not even `discard` deletes it"""
        log = self.shard(0, write(b"key"))
        self.flush()
        self.stop()
        switches = [self.folder / "fail-server", self.folder / "hold-warm"]
        for switch in switches:
            switch.touch()
        self.script.launch()
        self.assertEqual(self.script.wait(), 1)
        for switch in switches:
            switch.unlink()
        self.starts_without_warning(NORIKV_DAMAGED_DATA="discard")
        self.assertTrue(log.exists())

    def test_discard(self) -> None:
        """on request damaged data is deleted and leaves nothing behind, while other files stay and the shards may change"""
        (self.script.data / "notes").touch()
        (self.script.data / "raft" / "shard-0").mkdir(parents=True)
        self.shard(0, write(b"key"))
        self.crash()
        self.start(NORIKV_DAMAGED_DATA="discard", NORIKV_SHARDS=8)
        self.assertRegex(self.script.log(), "WARNING: .*damaged.*It is deleted")
        self.stop()
        self.assertEqual(sorted(path.name for path in self.script.data.rglob("*")),
                         ["haproxy.cfg", "lock", "lsm", "notes", "raft", "server.yaml"])
        self.starts_without_warning(NORIKV_SHARDS=8)


class Limit(WithData):
    def test_limit(self) -> None:
        """a shard is served up to the limit and refused beyond it, whatever the size of its values"""
        self.stop()
        for value_size in (100, 100_000):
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

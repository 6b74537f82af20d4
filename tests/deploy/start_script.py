"""Runs deploy/norikv-start, with all its addresses on 127.0.0.1."""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "real"))
from programs import PATIENCE, ROOT, Case, environment, listens, wait_until  # noqa: E402
from proxies import reserved_address  # noqa: E402

RELEASE = json.loads((ROOT / "package.json").read_text())["version"]
REFUSED = 78  # the exit code that tells systemd not to try again
REPLAY_LIMIT = 73_819_750  # the most that a shard replays without harm; a write counts as its key, its value and 64 bytes
ENTRY_LIMIT = 131_062  # the most that a key and its value may have together
READY, DROPPED = "INFO NoriKV server is ready\n", "WARN LsmEngine dropped without calling shutdown()!\n"  # of the server's log
# Root obeys the modes of files under this wrapper.
UNPRIVILEGED = ["setpriv", "--bounding-set=-dac_override,-dac_read_search,-fowner"] if os.geteuid() == 0 else []


def number(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + number(value >> 7)


def write(key: bytes, value: bytes = b"value", ttl_ms: int = 0) -> bytes:
    """A put, as the server records it in its log. The script ignores the checksum, which can have any bytes."""
    flags = b"\2" + number(ttl_ms) if ttl_ms else b"\0"
    return number(len(key)) + number(len(value)) + flags + key + value + b"\n\0\xff\0"


def lock(shards: int) -> bytes:
    """The write with which a client records the proven number of shards."""
    return write(b"norikv-client/lock/1423588", b"version=1;state=free;shards=%d;max_shards=%d;" % (shards, shards))


def hard_limit(files: int) -> list[str]:
    """A wrapper that sets a limit of open files which not even root can raise."""
    return ["prlimit", f"--nofile={files}", *(["setpriv", "--bounding-set=-sys_resource"] if os.geteuid() == 0 else [])]


def command_line(process: str) -> str:
    try:
        return Path(f"/proc/{process}/cmdline").read_text()
    except (FileNotFoundError, ProcessLookupError):  # it has just ended
        return ""


class StartScript(contextlib.ExitStack):
    """A data folder and three addresses, for any number of runs. `programs` is put first in the PATH."""

    def __init__(self, programs, shards=4, **variables):
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.data, self.shards = self.folder / "the user's data", shards
        self.address, self.private_address, self.http_address = (self.enter_context(reserved_address()) for _ in range(3))
        self.variables = {"PATH": f"{programs}:{os.environ['PATH']}", "NOTIFY_SOCKET": "", "NORIKV_DATA_DIR": self.data,
                          "NORIKV_SHARDS": shards, "NORIKV_LISTEN": self.address,
                          "NORIKV_PRIVATE_PORT": self.private_address.split(":")[1],
                          "NORIKV_PRIVATE_HTTP_PORT": self.http_address.split(":")[1]} | variables

    def launch(self, *wrapper: str, output: int | None = None, **variables):
        """`wrapper` is a command that runs the script. The descriptor `output` replaces the log."""
        with (self.folder / "log").open("w") as log:
            self.process = subprocess.Popen(
                [*wrapper, ROOT / "deploy" / "norikv-start"], start_new_session=True,
                stdin=subprocess.DEVNULL, stdout=output or log, stderr=subprocess.STDOUT,
                env=environment(**{name: str(value) for name, value in (self.variables | variables).items()}))
        self.callback(self.process.wait, 2 * PATIENCE)
        self.callback(self.process.terminate)

    def start(self, *wrapper: str, **variables):
        self.launch(*wrapper, **variables)
        wait_until(lambda: "norikv-start: ready" in self.log() or self.process.poll() is not None, "the script is ready")
        assert self.process.poll() is None, self.log()

    def wait(self):
        return self.process.wait(2 * PATIENCE)

    def stop(self) -> int:
        self.process.terminate()
        return self.wait()

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def child(self, word):
        """The process id of the script's child that has this word in its command line."""
        children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        [found] = [child for child in children if word in command_line(child)]
        return int(found)


class WithStandIns(Case):
    """A test of the script with stand_in.py for its three programs."""

    def setUp(self):
        self.folder = Path(self.use(tempfile.TemporaryDirectory()))
        for program, role in {"norikv-server": "server", "norikv": "warm", "haproxy": "proxy"}.items():
            stand_in = Path(__file__).resolve().with_name("stand_in.py")
            (self.folder / program).write_text(f"#!/bin/sh\nexec '{sys.executable}' -S '{stand_in}' '{self.folder}' {role} \"$@\"\n")
            (self.folder / program).chmod(0o755)
        (self.folder / "events").touch()
        (self.folder / "first-words").touch()
        (self.folder / "version").write_text(RELEASE)
        self.report_free_space(10**7)  # the stand-in needs none
        self.script = self.use(StartScript(self.folder))
        (self.folder / "address").write_text(self.script.address)
        (self.folder / "last-words").write_text("the server's last words")

    def report_free_space(self, kibibytes: int) -> None:
        (self.folder / "df").write_text(f"#!/bin/sh\necho 20000000 {kibibytes}\n")
        (self.folder / "df").chmod(0o755)

    def shard(self, number: int, writes: bytes = b"") -> Path:
        """Makes a shard's log of writes, as the server would. `writes` must begin with those that it already has."""
        log = self.script.data / "lsm" / f"shard-{number}" / "wal" / "000000.wal"
        log.parent.mkdir(parents=True, exist_ok=True)
        log.with_suffix(".new").write_bytes(writes + bytes(1000))
        return log.with_suffix(".new").replace(log)

    def events(self):
        return (self.folder / "events").read_text().splitlines()

    def await_event(self, event):
        wait_until(lambda: event in self.events(), event)

    def start(self, *wrapper: str, **variables):
        self.script.start(*wrapper, **variables)
        wait_until(lambda: listens(self.script.private_address), "the server listens")
        (self.folder / "events").write_text("")

    def refused(self, reason, *wrapper: str, status: int = 1, **variables):
        self.script.launch(*wrapper, **variables)
        wait_until(lambda: self.script.process.poll() is not None or self.events(), "the script ends or starts the server")
        self.assertEqual(self.script.process.poll(), status, self.script.log())
        self.assertRegex(self.script.log(), reason)
        self.assertEqual(self.events(), [])

    def stop(self, status: int = 0) -> None:
        self.assertEqual(self.script.stop(), status, self.script.log())
        (self.folder / "events").write_text("")

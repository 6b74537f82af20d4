"""Runs deploy/norikv-start, with all its addresses on 127.0.0.1."""

import contextlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "real"))
from programs import PATIENCE, ROOT, environment, wait_until  # noqa: E402
from proxies import reserved_address  # noqa: E402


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

    def launch(self, **variables):
        with (self.folder / "log").open("w") as log:
            self.process = subprocess.Popen(
                [ROOT / "deploy" / "norikv-start"], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                env=environment(**{name: str(value) for name, value in (self.variables | variables).items()}))
        self.callback(self.process.wait, 2 * PATIENCE)
        self.callback(self.process.terminate)

    def start(self, **variables):
        self.launch(**variables)
        wait_until(lambda: "norikv-start: ready" in self.log() or self.process.poll() is not None, "the script is ready")
        assert self.process.poll() is None, self.log()

    def wait(self):
        return self.process.wait(2 * PATIENCE)

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def child(self, word):
        """The process id of the script's child that has this word in its command line."""
        children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        [found] = [child for child in children if word in Path(f"/proc/{child}/cmdline").read_text()]
        return int(found)

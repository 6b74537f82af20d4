"""nginx, HAProxy and Envoy with the configurations in deploy/, and a relay that loses the answer to one write."""

import contextlib
import re
import select
import shutil
import signal
import socket
import socketserver
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

from programs import documented, endpoint, listens, wait_until

TOKEN = "REPLACE-WITH-A-SECRET"


@contextlib.contextmanager
def reserved_address():
    """An address that refuses connections until a server binds it, and that the system gives to no one else."""
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


def certify(folder, name, authority):
    """Writes a new authority to AUTHORITY.pem, and its certificate for 127.0.0.1 to NAME.pem and NAME.pem.key."""
    def openssl(*arguments):
        subprocess.run(["openssl", *arguments], cwd=folder, check=True, capture_output=True)

    def request(subject, *more):
        openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", f"/CN={subject}",
                "-keyout", f"{subject}.pem.key", *more)

    request(authority, "-x509", "-out", f"{authority}.pem")
    request(name, "-out", "request")
    (folder / "extensions").write_text("subjectAltName=IP:127.0.0.1\n")
    openssl("x509", "-req", "-in", "request", "-CA", f"{authority}.pem", "-CAkey", f"{authority}.pem.key", "-set_serial", "1",
            "-extfile", "extensions", "-out", f"{name}.pem")


class Proxy(contextlib.ExitStack):
    """Runs the documented configuration in front of `node`. `changes` maps texts in it to their replacements."""

    name = ""
    file = "config"
    adjustments = {}  # for running in a temporary folder, as any user

    def __init__(self, node, changes=None):
        super().__init__()
        self.program = self.require()
        self.node, self.shards, self.changes = node, node.shards, changes or {}

    @classmethod
    def require(cls) -> str:
        """Returns the program's path, or skips the test."""
        program = shutil.which(cls.name) or shutil.which(cls.name, path="/usr/sbin")
        if not program:
            raise unittest.SkipTest(f"{cls.name} is not in the PATH")
        return program

    def __enter__(self):
        try:
            self._start()
        except BaseException:
            self.close()
            raise
        return self

    def _start(self):
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o755)  # nginx's workers give up root's rights
        certify(self.folder, "server", "ca")
        certify(self.folder, "client", "clients-ca")
        self.credentials = {"ca": self.folder / "ca.pem", "certificate": self.folder / "client.pem",
                            "key": self.folder / "client.pem.key", "token": TOKEN}
        self.address = self.enter_context(reserved_address())
        (self.folder / self.file).write_text(self._configuration())
        self.process = self.enter_context(subprocess.Popen([self.program, *self.arguments()], cwd=self.folder))
        self.callback(self.process.terminate)
        wait_until(self._listens, f"{self.name} listens")

    def renew_client(self, name: str) -> None:
        """Replaces the client's files with those that `certify` has written for this name."""
        for suffix in (".pem", ".pem.key"):
            (self.folder / f"{name}{suffix}").replace(self.folder / f"client{suffix}")

    def _configuration(self):
        places = {"127.0.0.1:7447": self.node.address, "10.0.0.1:7443": self.address, "/etc/norikv": self.folder}
        return documented(self.name, [*self.changes.items(), *self.adjustments.items(), *places.items()])

    def _listens(self):
        assert self.process.poll() is None, f"{self.name} has ended"
        return listens(self.address)


class Haproxy(Proxy):
    name = "haproxy"
    adjustments = {"user haproxy": "", "group haproxy": ""}

    def arguments(self):
        return ["-db", "-f", self.file]


class Nginx(Proxy):
    name = "nginx"
    adjustments = {"access_log off;": "access_log requests;" + "".join(
        f"{module}_temp_path temporary;" for module in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}

    def arguments(self):
        return ["-p", self.folder, "-c", self.file, "-e", "stderr", "-g", "daemon off; pid pid; error_log notices notice;"]

    def answered(self, method, status):
        """How many requests it has answered with this HTTP status."""
        return (self.folder / "requests").read_text().count(f'/{method} HTTP/2.0" {status} ')

    def reload(self):
        """Returns when the old worker has ended, which it does after its last stream."""
        def exits():
            return (self.folder / "notices").read_text().count("exited with code")

        before = exits()
        self.process.send_signal(signal.SIGHUP)
        wait_until(lambda: exits() > before, "nginx's old worker ends", 15)


class Envoy(Proxy):
    name = "envoy"
    file = "config.yaml"  # Envoy takes the format from the suffix.

    @classmethod
    def require(cls) -> str:
        program = super().require()
        said = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout
        major, minor = map(int, re.search(r"/(\d+)\.(\d+)\.", said).groups())
        if (major, minor) < (1, 39):
            raise unittest.SkipTest(f"deploy/envoy.yaml needs Envoy 1.39 or later, and {program} is {major}.{minor}")
        return program

    def arguments(self) -> list[str]:
        # With hot restarts, only one Envoy can run on a machine. With one worker, all clients share its connections to the node.
        return ["-c", self.file, "--disable-hot-restart", "--concurrency", "1", "--log-level", "error"]

    def _configuration(self) -> str:
        def fields(address: str) -> str:
            host, port = endpoint(address)
            return f"address: {host}, port_value: {port}"

        places = {fields("127.0.0.1:7447"): fields(self.node.address), fields("10.0.0.1:7443"): fields(self.address),
                  "/etc/norikv": self.folder}
        return documented(self.name, [*self.changes.items(), *places.items()])


class Relay(socketserver.ThreadingTCPServer):
    """Forwards to `node`. The first connection that carries `word` gets no more answers, and ends when `cut` is set."""

    daemon_threads = True

    def __init__(self, node, word):
        super().__init__(("127.0.0.1", 0), None)
        self.address, self.shards = f"127.0.0.1:{self.server_address[1]}", node.shards
        self.node, self.word, self.cut = node, word.encode(), threading.Event()
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def finish_request(self, front, _address):
        with contextlib.suppress(ConnectionError), socket.create_connection(endpoint(self.node.address)) as back:
            for each in (front, back):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            requests = b""
            marked = False
            while not (marked and self.cut.is_set()):
                for source in select.select([front] if marked else [front, back], [], [], 0.01)[0]:
                    if not (data := source.recv(65536)):
                        return
                    (back if source is front else front).sendall(data)
                    if source is front and not self.cut.is_set():
                        requests += data
                        marked = self.word in requests

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

"""The builds of `./dev platforms wraps`. They run in a minimal Debian, in the folder that ../wraps.py has prepared.

usage: builds.py FOLDER ADDRESS

ADDRESS is that of a node outside this Debian, for the builds that have no test cluster.
NORIKV_TEST_CASE=Configured selects the cases that compile nothing, and Wraps.test_without_grpc the shortest build.
"""

import contextlib
import json
import re
import shutil
import subprocess
import sys
import time
import unittest
from collections.abc import Iterator
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS / "platforms"), str(TESTS / "support")]
import report  # noqa: E402
from commands import run  # noqa: E402

FOLDER, OUTSIDE_NODE = Path(sys.argv.pop(1)), sys.argv.pop(1)
# The compiler is the one that docs/building.md recommends.
GCC = FOLDER / "gcc-16" / "bin" / "x86_64-conda-linux-gnu"
COMPILER = {"CC": f"{GCC}-gcc --sysroot=/", "CXX": f"{GCC}-g++ --sysroot=/"}
MESONS = {"system": Path("/usr"), "oldest": FOLDER / "meson-1.0", "newest": FOLDER / "meson-newest"}
LIMIT = 600  # seconds; catches a hang of a program


class Parent(unittest.TestCase):
    def meson(self, *arguments: str | Path) -> str:
        said: str = run(sys.executable, self.tools / "bin" / "meson", *arguments, cwd=self.project, PYTHONPATH=self.tools,
                        **COMPILER)
        return said

    def configure(self, meson: str, *options: str) -> str:
        """Configures a new copy of the parent in a folder with a space, and returns what Meson said."""
        self.tools = MESONS[meson]
        self.project = Path(shutil.copytree(FOLDER / "parent", FOLDER / f"parent of {self._testMethodName}"))
        self.out = self.project / "build"
        # Since Meson 1.8 the command line reaches further into subprojects than the parent's own werror=true.
        said = self.meson("setup", self.out, "-Dwerror=true", *options)
        self.assertEqual([line for line in said.splitlines() if "WARNING" in line], [])
        return said


class Configured(Parent):
    def check_all_wraps(self, meson: str, *options: str) -> None:
        """Only the parent's warnings are errors, gRPC and its libraries get C++17, and what the manual lists is installed."""
        self.configure(meson, "--wrap-mode=forcefallback", "-Dnorikv:tests=enabled", *options)
        units = json.loads((self.out / "compile_commands.json").read_text())
        strict = [unit["output"] for unit in units if re.findall(r" -W(no-)?error ", unit["command"])[-1:] == [""]]
        self.assertEqual({output.partition(".")[0] for output in strict}, {"client", "cluster", "exiting"})
        for part in ("libabsl", "libre2", "libgrpc++"):
            self.assertIn("-std=c++17", next(unit["command"] for unit in units if f"/{part}." in unit["output"]))
        installed = json.loads(self.meson("introspect", "--installed", self.out)).values()
        self.assertEqual([Path(path).name for path in installed if "/bin/" in path], ["client"])  # the parent's own
        self.assertEqual({Path(path).name.partition(".")[0] for path in installed if ".so" in path},
                         {"libnorikv", "libuv", "libprotobuf", "libprotobuf-lite", "libgrpc", "libgrpc++", "libabsl"})

    def test_as_in_manual(self) -> None:
        """Debian's Meson takes the wraps without any option"""
        self.assertEqual(self.configure("system").count("-Dnorikv:grpc=disabled"), 1)
        self.assertIn("libnorikv_h2", (self.out / "build.ninja").read_text())

    def test_oldest(self) -> None:
        """the oldest supported Meson configures all wraps"""
        self.check_all_wraps("oldest")

    def test_newest(self) -> None:
        """the newest Meson configures all wraps, also with an old standard on the command line"""
        self.check_all_wraps("newest", "-Dcpp_std=c++14")


class Wraps(Parent):
    def build(self, meson: str, *options: str) -> str:
        start = time.monotonic()
        said = self.configure(meson, "--wrap-mode=forcefallback", *options)
        steps = self.meson("compile", "-C", self.out).count("\n[")
        print(f"Meson {self.meson('--version').strip()}: {steps} steps in {time.monotonic() - start:.0f} s", flush=True)
        return said

    @contextlib.contextmanager
    def cluster(self, *files: Path) -> Iterator[str]:
        with subprocess.Popen([self.out / "cluster", *files], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
            assert program.stdout
            yield program.stdout.readline().strip()
        self.assertEqual(program.returncode, 0)

    def check_client(self, url: str, folder: Path | None = None) -> None:
        self.assertRegex(run((folder or self.out) / "client", url, timeout=LIMIT), r"^got value\nmember \S+\n$", url)

    def check_exits(self, url: str) -> None:
        """A program may exit during a TLS handshake, although gRPC and the client each have their own copy of OpenSSL."""
        for microseconds in range(0, 40_000, 1000):
            run(self.out / "exiting", url, str(microseconds), timeout=LIMIT)

    def check_transports(self) -> None:
        """With TLS and a host name, the client also uses OpenSSL, and gRPC uses c-ares."""
        certificate, key = self.project / "certificate.pem", self.project / "key.pem"
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost",
            "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", certificate)
        for transport in ("grpc", "h2"):
            with self.cluster() as address:
                self.check_client(f"norikv://{address}?transport={transport}")
            with self.cluster(certificate, key) as address:
                url = f"norikvs://localhost:{address.split(':')[1]}?transport={transport}&tls_ca={certificate}"
                self.check_client(url)
                self.check_exits(url)

    def check_conformance(self) -> None:
        """The tests also need the wrap of Catch2, and gRPC's generator of stubs."""
        self.meson("configure", self.out, "-Dnorikv:tests=enabled")
        program = "subprojects/norikv/tests/conformance/conformance_tests"
        run("ninja", "-C", self.out, program, "subprojects/norikv/proto/libnorikv_proto_grpc.a", PYTHONPATH=self.tools)
        for transport in ("grpc", "h2"):
            counts = run(self.out / program, timeout=LIMIT, NORIKV_TEST_TRANSPORT=transport).splitlines()[-1]
            print(f"conformance with {transport}: {counts}", flush=True)
            self.assertRegex(counts, r"^[1-9]\d+ passed, 0 failed")

    def check_command(self) -> None:
        """The command also needs the wraps of CLI11 and nlohmann/json."""
        self.meson("configure", self.out, "-Dnorikv:cli=enabled")
        program = "subprojects/norikv/src/cli/norikv"
        run("ninja", "-C", self.out, program, PYTHONPATH=self.tools)
        entries = self.project / "entries.json"
        entries.write_text('{"imported": "value"}')
        run(self.out / program, "--url", f"norikv://{OUTSIDE_NODE}", "import", "--format", "json-map", entries, timeout=LIMIT)
        self.assertEqual(run(self.out / program, "--url", f"norikv://{OUTSIDE_NODE}", "get", "imported", timeout=LIMIT).strip(), "value")

    def check_without_grpc(self, meson: str, *options: str) -> None:
        self.assertNotIn("abseil", self.build(meson, "-Dnorikv:grpc=disabled", *options))
        self.check_client(f"norikv://{OUTSIDE_NODE}")

    def test_default(self) -> None:
        """the newest Meson builds the parent with norikv's default options"""
        self.assertEqual(self.build("newest").count("-Dnorikv:grpc=disabled"), 1)
        self.check_transports()
        self.check_conformance()
        self.check_command()

    def test_without_grpc(self) -> None:
        """the newest Meson builds the parent without gRPC, and its installed program runs without the build folder"""
        prefix = FOLDER / "private-prefix"
        self.check_without_grpc("newest", f"--prefix={prefix}")
        self.meson("install", "-C", self.out)
        self.out.rename(self.project / "moved")
        self.check_client(f"norikv://{OUTSIDE_NODE}", prefix / "bin")

    def test_oldest_meson(self) -> None:
        """the oldest supported Meson builds the parent without gRPC, and then with all wraps"""
        self.check_without_grpc("oldest")
        self.meson("configure", self.out, "-Dnorikv:grpc=enabled")
        self.meson("compile", "-C", self.out)
        self.check_transports()
        self.check_conformance()


if __name__ == "__main__":
    report.main()

#!/usr/bin/env python3
"""A user's project takes norikv from git, as the README says, without gRPC, and speaks to a server.

usage: without_grpc.py NORIKV
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

norikv = None


def run(*command, fails=False):
    done = subprocess.run([str(part) for part in command], check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=900)
    if (done.returncode != 0) != fails:
        raise AssertionError(f"{' '.join(map(str, command))} ended with {done.returncode}:\n{done.stdout[-6000:]}")
    return done.stdout


def run_with_node(program):
    with subprocess.Popen([norikv, "serve", "--port", "0"], stdout=subprocess.PIPE, text=True) as server:
        try:
            return run(program, server.stdout.readline().strip().removeprefix("listening "))
        finally:
            server.kill()


def make_repository(folder):
    """A git repository with the files of this project as they are, committed or not."""
    git = ["git", f"--git-dir={folder}", f"--work-tree={ROOT}", "-c", "user.name=tests", "-c", "user.email=tests@localhost"]
    run("git", "init", "--quiet", "--bare", "--initial-branch=main", folder)
    run(*git, "add", "--all", ROOT)
    run(*git, "commit", "--quiet", "--message=all files")


def wrap_of(document, address):
    """The wrap file that a document shows, with the address of a repository."""
    wrap = re.search(r"^```\n(\[wrap-git\]\n.*?)^```", document.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)[1]
    return wrap.replace("ADDRESS-OF-THIS-GIT-REPOSITORY", address)


@unittest.skipUnless(shutil.which("git"), "there is no git")
class WithoutGrpc(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(tempfile.mkdtemp(prefix="norikv-without-grpc-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        make_repository(cls.folder / "norikv.git")
        project = cls.folder / "project"
        shutil.copytree(ROOT / "tests" / "build" / "consumers" / "without_grpc", project)
        (project / "subprojects").mkdir()
        wrap = wrap_of(ROOT / "README.md", f"file://{cls.folder / 'norikv.git'}")
        (project / "subprojects" / "norikv.wrap").write_text(wrap)
        # An unoptimised build keeps this test fast.
        run("meson", "setup", cls.folder / "build", project, "--buildtype=plain", "-Dnorikv:cli=enabled")
        cls.command = cls.folder / "build" / "subprojects" / "norikv" / "src" / "cli" / "norikv"
        run("ninja", "-C", cls.folder / "build", "over_h2")

    def test_program(self):
        """a program without gRPC puts and gets over h2, and is refused the transport grpc"""
        said = run_with_node(self.folder / "build" / "over_h2")
        self.assertIn("read: hello\n", said)
        self.assertRegex(said, "grpc: .*this build of norikv has no grpc transport")

    def test_command(self):
        """a command without gRPC has no servers and no transport grpc, and says why"""
        run("ninja", "-C", self.folder / "build", self.command.relative_to(self.folder / "build"))
        self.assertIn("Meson options testing and grpc", run(self.command, "serve", fails=True))
        self.assertIn("--transport is grpc, and this build of norikv has no grpc transport",
                      run(self.command, "bench", "--transport", "grpc", fails=True))
        self.assertIn("grpc or h2 [h2]", run(self.command, "bench", "--help"))

    def test_libraries(self):
        """a program without gRPC loads neither gRPC nor protobuf's full runtime"""
        loaded = run("ldd", self.folder / "build" / "over_h2")
        self.assertIn("libnghttp2", loaded)
        self.assertNotRegex(loaded, r"libgrpc|libabsl|libprotobuf\.")


class Options(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp(prefix="norikv-options-"))
        self.addCleanup(shutil.rmtree, self.folder)

    def test_project(self):
        """this project can be configured without gRPC, and says what is missing then"""
        said = run("meson", "setup", self.folder, ROOT, "-Dgrpc=disabled")
        self.assertIn("whose servers need -Dgrpc=enabled", said)
        self.assertRegex(said, r"tests +: YES")

    def test_packages(self):
        """the packages of a static library without gRPC name what it needs, and no gRPC"""
        run("meson", "setup", self.folder, ROOT, "-Dgrpc=disabled", "-Ddefault_library=static", "-Dtests=disabled")
        for package in ("meson-private/norikv.pc", "src/package/norikv-config.cmake"):
            text = (self.folder / package).read_text()
            self.assertIn("protobuf-lite", text)
            self.assertIn("libnghttp2", text)
            self.assertNotIn("grpc", text)

    def test_static(self):
        """Ninja has a rule for each part of the static libraries (see unity_size in src/meson.build)"""
        run("meson", "setup", self.folder, ROOT, "-Ddefault_library=static", "-Dtests=disabled")
        run("ninja", "-C", self.folder, "-n")

    def failure_of_parent(self, lines: str, *options: str) -> str:
        """The end of Meson's output for a parent project with these lines, whose configuration must fail."""
        parent = Path(tempfile.mkdtemp(dir=self.folder))
        (parent / "subprojects").mkdir()
        (parent / "subprojects" / "norikv").symlink_to(ROOT)
        (parent / "meson.build").write_text("project('user', 'cpp')\n" + lines)
        said = run("meson", "setup", parent / "build", parent, "--force-fallback-for=norikv", "-Dnorikv:grpc=disabled", *options,
                   fails=True)
        return said[-1000:]

    def test_testing(self):
        """a project that asks for norikv-testing without gRPC is told why it is missing"""
        self.assertIn("its servers need gRPC", self.failure_of_parent("dependency('norikv-testing', fallback: 'norikv')\n"))

    def test_prometheus(self):
        """a project that asks for norikv-prometheus is told why it is missing, and that is no warning"""
        lines = ("meson.override_dependency('prometheus-cpp-core', dependency('', required: false))\n"
                 "dependency('norikv-prometheus', fallback: 'norikv')\n")
        for choice, why in (("auto", "it needs prometheus-cpp"), ("disabled", "its option is disabled")):
            said = self.failure_of_parent(lines, f"-Dnorikv:prometheus={choice}")
            self.assertIn(f"Message: There is no dependency norikv-prometheus: {why}", said)

    def test_disabled_by_auto_features(self) -> None:
        """a project with auto_features=disabled is told which flag enables the library that it asks for"""
        for part in ("testing", "prometheus"):
            said = self.failure_of_parent(f"dependency('norikv-{part}', fallback: 'norikv')\n",
                                          "-Dauto_features=disabled", "-Dnorikv:h2=enabled")
            self.assertIn(f"norikv-{part}: its option is disabled; -Dnorikv:{part}=enabled enables it", said)

    def test_no_transport(self):
        """without any transport the configuration fails"""
        said = run("meson", "setup", self.folder, ROOT, "-Dgrpc=disabled", "-Dh2=disabled", fails=True)
        self.assertIn("Set -Dgrpc=enabled or -Dh2=enabled.", said)


if __name__ == "__main__":
    norikv = Path(sys.argv.pop(1)).resolve()
    os.environ.pop("LD_LIBRARY_PATH", None)  # Meson points it at its own build of the library, which is not the one to test
    report.main()

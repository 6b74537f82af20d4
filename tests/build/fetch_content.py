#!/usr/bin/env python3
"""A CMake project takes norikv from git with FetchContent, as docs/building.md says. Only `Built` compiles the libraries."""

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from parent_project import CXX
from without_grpc import ROOT, make_repository, report, run

CONSUMERS = ROOT / "tests" / "build" / "consumers"
PROJECT = f"""cmake_minimum_required(VERSION 3.20)
project(user CXX)
add_executable(program "{CONSUMERS}/uses_norikv.cpp")
add_executable(program_test EXCLUDE_FROM_ALL "{CONSUMERS}/uses_testing.cpp")
enable_testing()
add_test(NAME test COMMAND program_test)
"""
SHIPPING = """
if(BUILD_SHARED_LIBS)
  install(IMPORTED_RUNTIME_ARTIFACTS norikv::norikv DESTINATION lib)
endif()
"""


@unittest.skipUnless(shutil.which("git") and shutil.which("cmake"), "there is no git or no cmake")
class Project(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(tempfile.mkdtemp(prefix="norikv cmake "))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        make_repository(cls.folder / "norikv.git")
        snippet = re.search(r"^include\(FetchContent\)[^`]*", (ROOT / "docs" / "building.md").read_text(), re.MULTILINE)[0]
        address = f'"{(cls.folder / "norikv.git").as_uri()}"'
        (cls.folder / "CMakeLists.txt").write_text(PROJECT + snippet.replace("ADDRESS-OF-THIS-GIT-REPOSITORY", address) + SHIPPING)

    @classmethod
    def configure(cls, name, *options):
        cls.build = cls.folder / name
        cls.meson = cls.build / "_deps" / "norikv-build" / "meson"
        run("cmake", "-S", cls.folder, "-B", cls.build, *options)


class Configured(Project):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.compiler = cls.folder / "users-compiler"
        cls.compiler.write_text(f'#!/bin/sh\nexec {shlex.join(CXX)} "$@"\n')
        cls.compiler.chmod(0o755)
        cls.options = ["-GNinja", f"-DCMAKE_CXX_COMPILER={cls.compiler}", "-DCMAKE_BUILD_TYPE=MinSizeRel", "-DNORIKV_GRPC=OFF",
                       "-DCMAKE_CXX_FLAGS=-DUSERS_FLAG -Werror -fno-exceptions -std=c++17"]
        cls.configure("build", *cls.options)

    def test_flags(self):
        """the libraries get the parent's compiler, build type and flags, except its dialect and warnings"""
        commands = [unit["command"] for unit in json.loads((self.meson / "compile_commands.json").read_text())]
        self.assertGreater(len(commands), 10)
        for command in commands:
            self.assertRegex(command, r"users-compiler.* --std=c\+\+23 .*-DUSERS_FLAG -Os -DNDEBUG")
            self.assertNotRegex(command, r"-Werror|-fno-exceptions|c\+\+17|-O[0-3]")

    def test_only_linked(self):
        """a library is built only for a target that links it, and only norikv::testing brings gRPC"""
        program, test = (run("ninja", "-C", self.build, "-t", "commands", target) for target in ("all", "program_test"))
        self.assertEqual(re.findall(r"-DLIBRARY=(\S+)", program), ["src/package/libnorikv.a"])
        self.assertNotIn("grpc", program)
        self.assertIn("-DLIBRARY=src/package/libnorikv-testing.a", test)
        self.assertIn("grpc++", test)
        self.assertNotRegex(run("ninja", "-C", self.meson, "-n", "src/package/libnorikv.a"), "testing|prometheus|cli/|transport/grpc")
        run("ninja", "-C", self.meson, "-n")  # see unity_size in src/meson.build

    def test_again(self):
        """configuring again with the same settings keeps what was built"""
        (self.meson / "kept").touch()
        self.configure("build", *self.options)
        self.assertTrue((self.meson / "kept").exists())

    def test_version_ranges(self):
        """the package is found for a range of versions only if its own is in the range"""
        own = re.search(r"version: '([\d.]+)'", (ROOT / "meson.build").read_text())[1]
        wanted = {"0.1": 1, "0.2...0.3": 0, f"0.1...{own}": 1, f"0.1...<{own}": 0, f"{own}...<99": 1, f"{own}.1...99": 0}
        package = self.folder / "package"
        package.mkdir()
        shutil.copy(self.meson / "src" / "package" / "norikv-config-version.cmake", package)
        (package / "norikv-config.cmake").touch()
        (package / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 3.20)\nproject(ranges NONE)\n" + "".join(
            f'find_package(norikv {versions} QUIET PATHS "{package}" NO_DEFAULT_PATH)\nmessage("{versions}=${{norikv_FOUND}}")\n'
            for versions in wanted))
        said = run("cmake", "-GNinja", "-S", package, "-B", package / "build")
        self.assertEqual({versions: int(found) for versions, found in re.findall(r"^(\S+)=(\d)$", said, re.MULTILINE)}, wanted)

    def test_missing(self):
        """a missing library is named, with the command that installs it"""
        finder = self.folder / "pkg-config"
        finder.write_text('#!/bin/sh\ncase "$*" in *libxxhash*) exit 1 ;; esac\nexec pkg-config "$@"\n')
        finder.chmod(0o755)
        said = run("cmake", "-GNinja", "-S", self.folder, "-B", self.folder / "missing", f"-DPKG_CONFIG_EXECUTABLE={finder}", fails=True)
        self.assertRegex(said, r"(?s)ERROR: Dependency .libxxhash.*apt-get install meson .*libxxhash-dev.*NORIKV_GRPC")


class Built(Project):
    def check(self, grpc, *options):
        """Without a build type nothing is optimised, which keeps this test fast."""
        self.configure(f"build-{grpc}", f"-DNORIKV_GRPC={grpc}", *options)
        run("cmake", "--build", self.build)
        self.assertIn("version 1, routing 1, refusal 1, loop 1", run(self.build / "program"))
        self.assertEqual("libgrpc" in run("ldd", self.build / "program"), grpc)
        self.assertEqual([path.name for path in self.meson.rglob("*.o") if re.search("testing|prometheus", path.name)], [])
        run("cmake", "--build", self.build, "--target", "program_test")
        self.assertIn("put and get agree", run("ctest", "--test-dir", self.build, "--verbose"))
        self.assertNotIn("Linking", run("cmake", "--build", self.build))
        self.assertEqual(subprocess.check_output(["git", "status", "--porcelain"], cwd=self.build / "_deps" / "norikv-src"), b"")

    def test_without_grpc(self):
        """with Make and static libraries, a program without gRPC runs, and so does its test"""
        self.check(False, "-GUnix Makefiles")

    def test_with_grpc(self):
        """with Ninja and shared libraries, a program with gRPC runs, and so does its test"""
        self.check(True, "-GNinja", "-DBUILD_SHARED_LIBS=ON")
        run("cmake", "--install", self.build, "--prefix", self.folder / "shipped")
        needed = re.search(r"(libnorikv\.so\S*) =>", run("ldd", self.build / "program"))[1]
        self.assertTrue((self.folder / "shipped" / "lib" / needed).exists(), needed)


if __name__ == "__main__":
    os.environ.pop("LD_LIBRARY_PATH", None)  # Meson points it at its own build of the library, which is not the one to test
    report.main()

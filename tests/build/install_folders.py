#!/usr/bin/env python3
"""Programs build and run against installations with the folders that packagers choose, and with the bundled tl-expected."""

import os
import shutil
from pathlib import Path

from parent_project import ROOT, ParentProject, run
from without_grpc import report

PROGRAM = ROOT / "tests" / "build" / "consumers" / "uses_norikv.cpp"
OUTPUT = "version 1, routing 1, refusal 1, loop 1\n"
FALLBACK = "so the configured folders"
CMAKE_PROJECT = f"""cmake_minimum_required(VERSION 3.16)
project(user CXX)
find_package(norikv REQUIRED)
add_executable(program "{PROGRAM}")
target_link_libraries(program PRIVATE norikv::norikv)
"""


class InstallFolders(ParentProject):
    def setUp(self) -> None:
        super().setUp()
        self.add_norikv()
        self.hide_expected()
        self.source = self.folder / "subprojects" / "norikv"
        self.unpack_expected(self.source / "subprojects")
        self.write("CMakeLists.txt", CMAKE_PROJECT)

    def install(self, prefix: Path, libdir: Path, includedir: Path, *options: str) -> None:
        again = ["--reconfigure"] if self.build.exists() else []
        run("meson", "setup", *again, self.build, self.source, "--buildtype=plain", "--auto-features=disabled", "-Dgrpc=disabled",
            "-Dh2=enabled", f"--prefix={prefix}", f"--libdir={libdir}", f"--includedir={includedir}", *options)
        run("meson", "install", "-C", self.build)
        self.assertTrue((includedir / "norikv-bundled" / "tl" / "expected.hpp").is_file())

    def check_cmake(self, tree: Path) -> str:
        """Returns the output of the configuration."""
        out = self.folder / "consumer"
        shutil.rmtree(out, ignore_errors=True)
        said = run("cmake", "-GNinja", "-S", self.folder, "-B", out, f"-DCMAKE_PREFIX_PATH={tree}")
        run("cmake", "--build", out)
        self.assertEqual(run(out / "program"), OUTPUT)
        return said

    def check_consumers(self, libdir: Path) -> None:
        self.assertNotIn(FALLBACK, self.check_cmake(libdir.parent))
        flags = run("pkg-config", "--cflags", "--libs", libdir / "pkgconfig" / "norikv.pc").split()
        run(os.environ["CXX"], "-std=c++20", PROGRAM, *flags, f"-Wl,-rpath,{libdir}", "-o", self.folder / "by_hand")
        self.assertEqual(run(self.folder / "by_hand"), OUTPUT)

    def test_layouts(self) -> None:
        """CMake and pkg-config find a moved installation, and headers or libraries outside the prefix"""
        # The layouts are one case, so that the library is compiled only once.
        with self.subTest("moved"):
            self.install(self.prefix, self.prefix / "lib", self.prefix / "include")
            self.check_consumers(self.prefix.rename(self.folder / "moved") / "lib")

        system = self.folder / "system"
        (system / "usr" / "lib").mkdir(parents=True)
        (system / "lib").symlink_to("usr/lib")
        with self.subTest("lib is a link to usr/lib"):
            self.install(system / "usr", system / "usr" / "lib", system / "usr" / "include")
            self.assertIn(FALLBACK, self.check_cmake(system))

        trees = self.folder / "trees"
        for libdir, includedir, options in (("main/lib", "dev/include", []),
                                            ("libs/lib", "main/include", ["-Dpkgconfig.relocatable=false"]),
                                            ("libs/lib", "dev/include", ["-Dpkgconfig.relocatable=false"])):
            with self.subTest(libdir=libdir, includedir=includedir):
                shutil.rmtree(trees, ignore_errors=True)
                self.install(trees / "main", trees / libdir, trees / includedir, *options)
                self.check_consumers(trees / libdir)

        with self.subTest("the last layout, behind a symbolic link"):
            # The link is deeper than its target, so the package's relative path does not reach the root.
            link = self.folder / "home" / "user" / "profile"
            link.parent.mkdir(parents=True)
            link.symlink_to(trees / "libs")
            self.check_cmake(link)

        with self.subTest("the last layout, staged"):
            shutil.rmtree(trees)
            stage = self.folder / "stage"
            run("meson", "install", "-C", self.build, "--destdir", stage)
            self.check_cmake(stage / trees.relative_to("/") / "libs")


if __name__ == "__main__":
    report.main()

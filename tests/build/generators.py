#!/usr/bin/env python3
"""The build uses the protoc and the gRPC plugin that match its libraries, although others come first in the PATH."""

import os
import re
from pathlib import Path

from cmake_parents import LEAN, Project
from parent_project import MesonParent, NewestMeson, ParentProject, read_module, run, variable
from without_grpc import report

SYSTEM_PROTOC = "/usr/bin/protoc"


def system_release() -> str:
    return run(SYSTEM_PROTOC, "--version").split()[1].removeprefix("3.")


class OtherGenerators(ParentProject):
    def setUp(self) -> None:
        super().setUp()
        if variable("protobuf", "prefix") != Path("/usr") or not Path(SYSTEM_PROTOC).exists():
            self.skipTest("protobuf and its protoc are not installed in /usr")
        self.other = self.add_protoc("other", "99.1")
        self.write("other/grpc_cpp_plugin", "#!/bin/sh\nexit 1\n")
        os.environ["PATH"] = f"{self.folder}/other:{os.environ['PATH']}"

    def add_protoc(self, folder: str, version: str) -> str:
        return str(self.write(f"{folder}/protoc", f"#!/bin/sh\necho libprotoc {version}\n"))

    def set_library_version(self, version: str) -> None:
        """Makes pkg-config report this version of protobuf in /usr, as it does for a sysroot."""
        for name in ("protobuf", "protobuf-lite"):
            module = read_module(name)
            self.write(f"modules/{name}.pc", re.sub(r"Version: .*", f"Version: {version}", module))
        os.environ["PKG_CONFIG_PATH"] = str(self.folder / "modules")


class Meson(OtherGenerators, MesonParent):
    def generator(self, output: str = "norikv.pb.h") -> list[str]:
        return self.link_command(f"subprojects/norikv/proto/{output}").split()

    def install_protobuf(self, release: str) -> str:
        """Puts as much of a release such as 28.2 into the prefix as the setup reads, and returns its protoc."""
        first, last = release.split(".")
        self.write("prefix/include/google/protobuf/stubs/common.h", f"#define GOOGLE_PROTOBUF_VERSION 5{first:0>3}{last:0>3}\n")
        self.write("prefix/protobuf-lite.pc",
                   f"prefix={self.prefix}\nName: protobuf\nDescription: -\nVersion: {release}.0\nCflags: -I{self.prefix}/include\n")
        os.environ["PKG_CONFIG_PATH"] = str(self.prefix)
        return self.add_protoc("prefix/bin", release)

    def check_upgrade(self, old: str, new: str) -> None:
        self.install_protobuf(old)
        self.configure()
        protoc = self.install_protobuf(new)
        # Meson 1.0 would clear its cache of dependencies if it got the options of `configure` again.
        said = run(self.meson, "setup", "--reconfigure", self.build, self.folder)
        self.assertIn(f"{old}.0 (cached)", said)
        self.assertNotIn("does not match", said)
        self.assertIn(protoc, self.generator())

    def test_system(self) -> None:
        """the libraries in /usr get the generators in /usr"""
        self.assertNotIn("does not match", self.configure(grpc="enabled"))
        self.assertIn(SYSTEM_PROTOC, self.generator())
        self.assertIn("/usr/bin/grpc_cpp_plugin", self.generator("norikv.grpc.pb.h"))

    def test_native_file(self) -> None:
        """the generators of a native file are used, with a warning if protoc does not match"""
        protoc, plugin = self.add_protoc("named", "98.0"), self.write("named/plugin", "#!/bin/sh\n")
        file = self.write("native.ini", f"[binaries]\nprotoc = '{protoc}'\ngrpc_cpp_plugin = '{plugin}'\n")
        self.assertIn("WARNING: protoc 98.0", self.configure(f"--native-file={file}", grpc="enabled"))
        self.assertLessEqual({protoc, str(plugin)}, set(self.generator("norikv.grpc.pb.h")))

    def test_wrapper(self) -> None:
        """a wrapper script in the PATH stays, although it has no #! line and prints more than its version"""
        self.write("other/protoc", f'echo running protoc\nexec {SYSTEM_PROTOC} "$@"\n').chmod(0o755)
        self.assertNotIn("does not match", self.configure())
        self.assertIn(self.other, self.generator())

    def test_broken(self) -> None:
        """a protoc in the PATH that can't be started is replaced"""
        self.write("other/protoc", "#!/missing/interpreter\n")
        self.configure()
        self.assertIn(SYSTEM_PROTOC, self.generator())

    def test_wrapper_in_prefix(self) -> None:
        """the protoc in the library's own prefix stays, although it refuses --version"""
        module = read_module("protobuf-lite")
        self.write("prefix/protobuf-lite.pc", module.replace("prefix=/usr", f"prefix={self.prefix}"))
        protoc = self.write("prefix/bin/protoc", "#!/bin/sh\nexit 2\n")
        self.configure(f"--pkg-config-path={self.prefix}")
        self.assertIn(str(protoc), self.generator())

    def test_built_by_parent(self) -> None:
        """a protoc that the parent compiles is used"""
        self.configure(before="meson.override_find_program('protoc', executable('own_protoc', 'main.cpp'))")
        self.assertIn("own_protoc", self.generator()[0])

    def test_parents_protobuf(self) -> None:
        """a parent's own protobuf keeps the protoc in the PATH, whichever version it states"""
        said = self.configure(before="meson.override_dependency('protobuf-lite', declare_dependency(version: '3.21'))")
        self.assertNotIn("does not match", said)
        self.assertIn(self.other, self.generator())

    def test_archive(self) -> None:
        """a protobuf that is installed only as an archive gets the matching protoc too"""
        module = read_module("protobuf-lite")
        self.write("prefix/protobuf-lite.pc", re.sub(r"libdir=.*", f"libdir={self.prefix}", module))
        (self.prefix / "libprotobuf-lite.a").symlink_to(variable("protobuf-lite", "libdir") / "libprotobuf-lite.a")
        self.configure(f"--pkg-config-path={self.prefix}")
        self.assertIn(SYSTEM_PROTOC, self.generator())

    def test_sysroot_of_pkg_config(self) -> None:
        """the generators in the PATH stay if they match a library whose prefix is /usr"""
        self.set_library_version("99.1.0")
        self.assertNotIn("does not match", self.configure(grpc="enabled"))
        self.assertLessEqual({self.other, f"{self.folder}/other/grpc_cpp_plugin"}, set(self.generator("norikv.grpc.pb.h")))

    def test_sysroot_of_compiler(self) -> None:
        """the protoc in the PATH stays if the compiler sees other headers than pkg-config describes"""
        self.write("sysroot/google/protobuf/stubs/common.h", "#define GOOGLE_PROTOBUF_VERSION 9099001\n")
        self.assertNotIn("does not match", self.configure(f"-Dcpp_args=-isystem{self.folder}/sysroot"))
        self.assertIn(self.other, self.generator())

    def test_upgrade(self) -> None:
        """an upgrade of protobuf causes no warning, although the build folder has cached the old version"""
        self.check_upgrade("28.2", "28.3")

    def test_upgrade_from_systems_version(self) -> None:
        """an upgraded protobuf keeps its protoc, although the system's matches the cached version"""
        self.check_upgrade(system_release(), "98.3")

    def test_change_to_systems_version(self) -> None:
        """a changed protobuf keeps its protoc, although the first setup has rejected the system's protoc of the same version"""
        self.check_upgrade("98.3", system_release())

    def test_last_number_from_26(self) -> None:
        """from release 26 on, a protoc must match the last number of the headers too"""
        self.install_protobuf("26.1")
        self.add_protoc("prefix/bin", "26.0")
        self.assertIn("WARNING: protoc 26.0", self.configure())

    def test_last_number_before_26(self) -> None:
        """before release 26, a protoc may differ from the headers in its last number"""
        self.write("sysroot/google/protobuf/stubs/common.h", "#define GOOGLE_PROTOBUF_VERSION 4025003\n")
        self.add_protoc("other", "25.1")
        self.assertNotIn("does not match", self.configure(f"-Dcpp_args=-isystem{self.folder}/sysroot"))

    def test_cross_build(self) -> None:
        """a cross build gets the system's protoc if only that one matches"""
        file = self.write("cross.ini", "[binaries]\ncpp = 'c++'\nar = 'ar'\npkgconfig = 'pkg-config'\n")
        self.configure(f"--cross-file={file}")
        self.assertIn(SYSTEM_PROTOC, self.generator())

    def test_no_match(self) -> None:
        """without a matching protoc, the setup warns with both versions and a remedy"""
        self.set_library_version("99.2.0")
        self.assertRegex(self.configure(), r"WARNING: protoc 99\.1 .* library 99\.2\.0, .*protobuf-compiler")


class Newest(NewestMeson, Meson):
    pass


class CMake(OtherGenerators, Project):
    def test_system(self) -> None:
        """a CMake parent gets the protoc of the library too"""
        self.assertNotIn("does not match", self.configure(*LEAN))
        self.assertIn(SYSTEM_PROTOC, run("ninja", "-C", self.meson, "-t", "commands", "proto/norikv.pb.h"))

    def test_no_match(self) -> None:
        """CMake shows the warning"""
        self.set_library_version("99.2.0")
        self.assertRegex(self.configure(*LEAN), r"CMake Warning .* protoc 99\.1 .* library 99\.2\.0, .*NORIKV_PROTOC")


if __name__ == "__main__":
    report.main()

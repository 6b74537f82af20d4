#!/usr/bin/env python3
"""As a subproject, norikv uses the libraries and settings of its parent, with the installed Meson and the newest one."""

import re

from parent_project import MesonParent, NewestMeson, compile_command, read_module, run
from without_grpc import report


class Installed(MesonParent):
    def provide(self, name: str, version: str) -> None:
        self.write(f"subprojects/{name}/parents_headers/empty.h", "")
        self.write(f"subprojects/{name}/meson.build", f"""project('{name}', version: '{version}')
meson.override_dependency('{name}', declare_dependency(include_directories: 'parents_headers'))
""")

    def check_all_include(self, folder: str) -> None:
        for part in ("program", "libnorikv_platform", "libnorikv_core"):
            self.assertIn(folder, compile_command(self.build, part))

    def test_build_type(self) -> None:
        """the library gets the build type of the parent's project()"""
        self.configure(defaults="buildtype=release b_ndebug=if-release")
        command = compile_command(self.build, "libnorikv_core")
        self.assertEqual(set(re.findall(r" -(O\w|g|DNDEBUG)\b", command)), {"O3", "DNDEBUG"})
        self.assertNotRegex(command, r"-(I|isystem) ?/usr/include ")

    def test_alone(self) -> None:
        """without a parent it is optimised, with assertions"""
        run(self.meson, "setup", self.build, self.folder / "subprojects" / "norikv",
            *(f"-D{part}=disabled" for part in ("grpc", "tests", "examples", "node")))
        self.assertEqual(set(re.findall(r" -(O\w|g|DNDEBUG)\b", compile_command(self.build, "libnorikv_core"))), {"O2", "g"})

    def test_exceptions(self) -> None:
        """the library keeps exceptions and RTTI, whether the parent turns them off with options or with flags"""
        self.configure(defaults="cpp_eh=none cpp_rtti=false", before="add_global_arguments('-fno-exceptions', language: 'cpp')")
        for feature in ("exceptions", "rtti"):
            for part, wanted in (("program", "no-"), ("libnorikv_client", ""), ("libnorikv_h2", "")):
                self.assertEqual(re.findall(f"-f(no-)?{feature}", compile_command(self.build, part))[-1], wanted)

    def test_generated_code(self) -> None:
        """the generated code keeps exceptions too"""
        self.configure(defaults="cpp_eh=none")
        self.assertNotIn("-fno-exceptions", compile_command(self.build, "libnorikv_proto"))

    def test_parents_expected(self) -> None:
        """the parent's tl-expected is preferred to the system's"""
        self.provide("tl-expected", "1.1.0")
        self.configure(before="subproject('tl-expected')")
        self.check_all_include("parents_headers")

    def test_later_expected(self) -> None:
        """the parent can still add its tl-expected after norikv"""
        self.provide("tl-expected", "1.1.0")
        self.configure(after="subproject('tl-expected')\ndependency('tl-expected', version: '>=1.1')")

    def test_parents_wrap(self) -> None:
        """the parent's wrap of tl-expected is taken if the system has none"""
        self.hide_expected()
        self.provide("tl-expected", "1.1.0")
        self.write("subprojects/tl-expected.wrap", "[wrap-file]\n[provide]\ndependency_names = tl-expected\n")
        self.configure()
        self.check_all_include("parents_headers")

    def test_own_wrap(self) -> None:
        """our wrap of tl-expected comes last, and its header is installed"""
        self.hide_expected()
        self.unpack_expected(self.folder / "subprojects")
        self.unpack_expected(self.folder / "subprojects" / "norikv" / "subprojects")
        self.configure()
        self.check_all_include("expected-1.1.0/include")
        self.assertIn("norikv-bundled/tl/expected.hpp", run(self.meson, "introspect", "--installed", self.build))

    def test_expected_in_prefix(self) -> None:
        """tl-expected is found in a prefix, and the package for pkg-config passes that on"""
        self.install_expected()
        self.configure(f"--cmake-prefix-path={self.prefix}")
        self.check_all_include(f"{self.prefix}/include")
        self.assertIn(f"{self.prefix}/include", (self.build / "meson-private" / "norikv.pc").read_text())

    def test_parents_protobuf(self) -> None:
        """the system's protobuf-lite is not linked beside the parent's protobuf"""
        self.provide("protobuf", "25.2")
        self.configure("-Ddefault_library=static", before="subproject('protobuf')")
        self.assertIn("parents_headers", compile_command(self.build, "libnorikv_wire"))
        self.assertNotIn("libprotobuf", self.link_command())

    def test_protoc_in_prefix(self) -> None:
        """protoc comes from the prefix of its library"""
        module = read_module("protobuf-lite")
        self.write("prefix/lib/pkgconfig/protobuf-lite.pc", module.replace("prefix=/usr", f"prefix={self.prefix}"))
        protoc = self.write("prefix/bin/protoc", "#!/bin/sh\n")
        self.configure(f"--pkg-config-path={self.prefix}/lib/pkgconfig")
        self.assertIn(str(protoc), run("ninja", "-C", self.build, "-t", "commands", "program"))

    def provide_grpc(self, version: str, *lines: str) -> None:
        """Like WrapDB's gRPC, this one passes on none of its dependencies."""
        self.write("subprojects/grpc.wrap", "[wrap-file]\n[provide]\ngrpc++ = grpcpp_dep\n")
        self.write("subprojects/grpc/meson.build", "\n".join([f"project('grpc', 'cpp', version: '{version}')", *lines,
                                                              "grpcpp_dep = declare_dependency()\n"]))

    def test_wrapped_grpc(self) -> None:
        """a wrap of gRPC needs no option, its Abseil reaches the transport, and one message names the shorter build"""
        self.provide_grpc("1.59.1", "dependency('absl_base')")
        self.write("subprojects/abseil-cpp.wrap", "[wrap-file]\n[provide]\nabsl_base = absl_dep\n")
        self.write("subprojects/abseil-cpp/parents_headers/empty.h", "")
        self.write("subprojects/abseil-cpp/meson.build",
                   "project('abseil-cpp')\nabsl_dep = declare_dependency(include_directories: 'parents_headers')\n")
        said = self.configure("--force-fallback-for=norikv,grpc,abseil-cpp", grpc="enabled")
        self.assertIn("parents_headers", compile_command(self.build, "libnorikv_grpc"))
        self.assertEqual(said.count("-Dnorikv:grpc=disabled"), 1)

    def test_grpc_with_own_abseil(self) -> None:
        """another gRPC of the parent gets no second Abseil"""
        self.provide_grpc("1.70.0")
        self.assertNotIn("absl_", self.configure("--force-fallback-for=norikv,grpc", grpc="enabled"))

    def test_option_in_error(self) -> None:
        """an error names the options with the name of the subproject"""
        with self.assertRaisesRegex(AssertionError, "Set -Dnorikv:grpc=enabled or -Dnorikv:h2=enabled"):
            self.configure("-Dnorikv:h2=disabled")

    def test_static_grpc(self) -> None:
        """a static gRPC is linked with its private libraries"""
        self.install_static_grpc()
        self.configure("-Ddefault_library=static", f"--pkg-config-path={self.prefix}/lib/pkgconfig", grpc="enabled")
        self.check_grpc_links()


class Newest(NewestMeson, Installed):
    pass


if __name__ == "__main__":
    report.main()

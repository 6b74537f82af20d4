#!/usr/bin/env python3
"""In a CMake project, norikv uses the parent's libraries and settings, or says what conflicts. Only `Conda` compiles all of it."""

import itertools
import json
import re
import shutil
import unittest
from pathlib import Path

from parent_project import COMPILERS, ROOT, ParentProject, compile_command, run, variable
from without_grpc import report

LEAN = ("-DNORIKV_GRPC=OFF", "-DNORIKV_MESON_OPTIONS=-Dtesting=disabled")
PROTOC = "add_executable(protoc protoc.cpp)\nadd_executable(protobuf::protoc ALIAS protoc)\n"


def own(target: str, version: str, kind: str = "STATIC") -> str:
    """The lines with which a parent builds a library itself."""
    name = "own_" + re.sub(r"\W", "_", target.split("::")[-1])
    return f"""add_library({name} {kind} empty.cpp)
add_library({target} ALIAS {name})
set_target_properties({name} PROPERTIES VERSION {version})
file(MAKE_DIRECTORY "${{CMAKE_BINARY_DIR}}/{name} headers")
target_include_directories({name} PUBLIC "$<BUILD_INTERFACE:${{CMAKE_BINARY_DIR}}/{name} headers>" $<INSTALL_INTERFACE:include>)
target_compile_definitions({name} PUBLIC $<$<COMPILE_LANGUAGE:CXX>:HAS_{name}>)
"""


PROTOBUF = own("protobuf::libprotobuf", "35.1.0")


class Project(ParentProject):
    def setUp(self) -> None:
        super().setUp()
        self.add_norikv()
        self.meson = self.build / "norikv" / "meson"
        self.write("empty.cpp", "")
        self.write("protoc.cpp", '#include <cstdio>\n#include <unistd.h>\nint main(int, char** words) {'
                                 ' std::fputs("the own protoc", stderr); return execvp("protoc", words); }\n')

    def configure(self, *options: str, before: str = "", after: str = "", links: str = "", fails: bool = False) -> str:
        """Returns the output in one line."""
        self.write("CMakeLists.txt", f"""cmake_minimum_required(VERSION 3.20)
project(user CXX)
{before}
add_subdirectory(subprojects/norikv norikv)
{after}
add_executable(program main.cpp)
target_link_libraries(program PRIVATE norikv::norikv {links})
""")
        return " ".join(run("cmake", "-GNinja", "-S", self.folder, "-B", self.build, *options, fails=fails).split())

    def library_command(self) -> str:
        run("ninja", "-C", self.meson, "build.ninja")
        return compile_command(self.meson, "libnorikv_wire")


class Libraries(Project):
    def test_all(self) -> None:
        """each library that the parent builds replaces the system's, and its protoc is built first"""
        versions = {"protobuf::libprotobuf": "35.1.0", "gRPC::grpc++": "1.83.1", "OpenSSL::SSL": "3", "libuv::uv_a": "1",
                    "nghttp2::nghttp2": "14", "ZLIB::ZLIB": "1", "fmt::fmt": "11.0.0", "xxHash::xxhash": "0", "tl::expected": "1",
                    "prometheus-cpp::core": "1"}
        said = self.configure(before=PROTOC + "".join(own(*pair) for pair in versions.items()),
                              links="norikv::testing norikv::prometheus protobuf::libprotobuf")
        self.assertNotIn("Warning", said)
        self.assertNotIn(".so", self.link_command())
        self.assertEqual(len(set(re.findall(r"libown_\w+\.a", self.link_command()))), len(versions) - 1)  # xxHash is inline
        for pattern in (r"own_\w+ headers", r"-DHAS_own_\w+"):
            self.assertEqual(len(set(re.findall(pattern, self.library_command()))), len(versions))
        self.assertIn("-o protoc", run("ninja", "-C", self.build, "-t", "commands", "norikv_build_norikv"))
        run("ninja", "-C", self.build, "protoc")
        self.assertIn("the own protoc", run("ninja", "-C", self.meson, "proto/norikv.pb.h"))

    def test_variant(self) -> None:
        """of a library's static and shared target, the one is taken that the program links"""
        said = self.configure(*LEAN, before=own("libuv::uv", "1", "SHARED") + own("libuv::uv_a", "1"), links="libuv::uv_a")
        self.assertNotIn("Warning", said)
        self.assertEqual(set(re.findall(r"lib\w*uv\w*\.\w+", self.link_command())), {"libown_uv_a.a"})

    def test_shared(self) -> None:
        """a shared norikv links the parent's shared libraries, and warns of its static ones"""
        said = self.configure(*LEAN, "-DBUILD_SHARED_LIBS=ON", before=own("fmt::fmt", "11.0", "SHARED") + own("ZLIB::ZLIB", "1"),
                              links="fmt::fmt ZLIB::ZLIB")
        self.assertRegex(said, "Warning.*two copies of zlib.*BUILD_SHARED_LIBS to OFF")
        self.assertIn("HAS_own_fmt", self.library_command())
        self.assertEqual(set(re.findall(r"lib\w*fmt\.so", run("ninja", "-C", self.meson, "-t", "commands"))), {"libown_fmt.so"})

    def test_system(self) -> None:
        """the system's libraries are no second copies, however the parent finds them"""
        said = self.configure(before="find_package(Protobuf)\nfind_package(fmt)",
                              after="find_package(OpenSSL)\nfind_package(ZLIB)\nfind_package(gRPC)\nfind_library(UV uv)",
                              links="${Protobuf_LIBRARIES} fmt::fmt OpenSSL::SSL ZLIB::ZLIB gRPC::grpc++ ${UV}")
        self.assertNotIn("two copies", said)

    def test_static_grpc(self) -> None:
        """a static gRPC is linked with its private libraries, and its plugin is not needed"""
        self.install_static_grpc()
        module = self.prefix / "lib" / "pkgconfig" / "grpc++.pc"
        module.write_text(module.read_text().replace("prefix=/usr", f"prefix={self.prefix}"))
        self.hide_programs("grpc_cpp_plugin")
        self.configure(f"-DCMAKE_PREFIX_PATH={self.prefix}")
        self.check_grpc_links()

    def test_expected(self) -> None:
        """a missing tl-expected is not downloaded, and one in a prefix is found"""
        self.hide_expected()
        self.assertRegex(self.configure(*LEAN, fails=True), "ERROR: Dependency .tl-expected.*libexpected-dev")
        self.install_expected()
        self.configure(f"-DCMAKE_PREFIX_PATH={self.prefix}")
        self.assertIn(f"{self.prefix}/include", self.library_command())
        self.assertIn(f"{self.prefix}/include", run("ninja", "-C", self.build, "-t", "commands", "CMakeFiles/program.dir/main.cpp.o"))

    def test_installed_later(self) -> None:
        """the next run of CMake notices a package that has been installed"""
        module = variable("prometheus-cpp-core", "pcfiledir") / "prometheus-cpp-core.pc"
        self.hide_modules(module.stem)
        self.assertIn("norikv::prometheus", self.configure(*LEAN, links="norikv::prometheus", fails=True))
        shutil.copy(module, self.folder / "modules")
        self.configure(links="norikv::prometheus")


class Conflicts(Project):
    def test_late(self) -> None:
        """a second protobuf is an error, also behind a private link, unless it is in another program or is declared as meant"""
        after = PROTOBUF + "add_library(messages empty.cpp)\ntarget_link_libraries(messages PRIVATE protobuf::libprotobuf)\n"
        self.assertRegex(self.configure(*LEAN, after=after, links="messages", fails=True),
                         "program links two copies of protobuf.* 35.1.0 .*before you add norikv")
        other = "add_executable(other main.cpp)\ntarget_link_libraries(other messages)"
        self.assertNotIn("two copies", self.configure(after=after + other))
        self.assertNotIn("two copies", self.configure("-DNORIKV_SYSTEM_LIBRARIES=protobuf", after=after, links="messages"))

    def test_subdirectory(self) -> None:
        """a package is noticed that only another directory has found"""
        self.write("part/CMakeLists.txt", "add_library(protobuf::libprotobuf INTERFACE IMPORTED)\nset(Protobuf_VERSION 7.35.1)\n"
                   "add_library(part ../empty.cpp)\ntarget_link_libraries(part PUBLIC protobuf::libprotobuf)\n")
        self.assertIn("two copies of protobuf", self.configure(*LEAN, before="add_subdirectory(part)", links="part", fails=True))

    def test_system_grpc(self) -> None:
        """the parent's protobuf is not mixed with a gRPC for another version, and the advice helps"""
        project = {"before": PROTOBUF + PROTOC, "links": "protobuf::libprotobuf"}
        for grpc in ("ON", "OFF"):
            self.assertRegex(self.configure(f"-DNORIKV_GRPC={grpc}", **project, fails=True), "NORIKV_GRPC to OFF.*-Dtesting=disabled")
        self.configure(*LEAN, **project)
        self.assertNotIn("/libprotobuf", self.link_command())

    def test_no_system_grpc(self) -> None:
        """on a system without gRPC, the parent's protobuf is used without a further option"""
        self.hide_modules("grpc++")
        self.configure("-DNORIKV_GRPC=OFF", before=PROTOBUF + PROTOC, links="protobuf::libprotobuf")
        self.assertNotIn("/libprotobuf", self.link_command())

    def test_testing_stays(self) -> None:
        """a parent whose own protobuf serves other programs has norikv::testing, with the system's protobuf"""
        said = self.configure("-DNORIKV_GRPC=OFF", before=PROTOBUF + PROTOC, links="norikv::testing")
        self.assertNotIn("Warning", said)
        self.assertEqual(set(re.findall(r"lib\w*protobuf[-\w]*", self.link_command())), {"libprotobuf-lite"})

    def test_inside_shared_library(self) -> None:
        """a static protobuf inside a shared library, which can hide it, is only a warning unless a program links it too"""
        after = PROTOBUF + """add_library(part SHARED empty.cpp)
target_link_libraries(part PRIVATE protobuf::libprotobuf)
add_executable(other main.cpp)
target_link_libraries(other part norikv::norikv)"""
        self.assertRegex(self.configure(*LEAN, after=after), "Warning.*other links two copies of protobuf")
        self.assertRegex(self.configure(after=after, links="protobuf::libprotobuf", fails=True), "Error.*program links two copies")

    def test_grpc_with_second_copy(self) -> None:
        """the parent's gRPC is not used if it would bring BoringSSL, or a protobuf that norikv can't use"""
        grpc = PROTOBUF + own("gRPC::grpc++", "1.83.1") + "target_link_libraries(own_grpc__ PUBLIC protobuf::libprotobuf)\n"
        boring = "add_library(ssl empty.cpp)\ntarget_link_libraries(own_grpc__ PUBLIC ssl)\n"
        for before, advice in ((grpc + PROTOC + boring, "gRPC_SSL_PROVIDER"), (grpc, "protobuf_BUILD_PROTOC_BINARIES")):
            with self.subTest(advice):
                said = self.configure(before=before)
                self.assertNotIn("libown_", self.link_command())
                self.assertIn(advice, said)

    def test_old(self) -> None:
        """a library that is too old gets a warning"""
        self.assertRegex(self.configure(*LEAN, before=own("fmt::fmt", "8.1.1"), links="fmt::fmt"), "Warning.*Update your copy to 9")

    def test_installed(self) -> None:
        """an installed norikv refuses a second protobuf too, but a shared one only warns of a static one"""
        self.configure(*LEAN, "-DBUILD_SHARED_LIBS=ON")
        (self.prefix / "include").mkdir(parents=True)
        for source, place in json.loads(run("meson", "introspect", "--installed", self.meson)).items():
            if source.endswith(".cmake"):
                self.write(place.replace("/usr/local", "prefix").lstrip("/"), Path(source).read_text())
        self.write("subprojects/norikv/CMakeLists.txt", "")
        for kind, fails in (("SHARED", True), ("STATIC", False)):
            said = self.configure(f"-DCMAKE_PREFIX_PATH={self.prefix}", links="protobuf::libprotobuf", fails=fails,
                                  before="find_package(norikv REQUIRED)\n" + own("protobuf::libprotobuf", "35.1.0", kind))
            self.assertRegex(said, "two copies of protobuf.*Build norikv with your copy")


class Settings(Project):
    def test_sysroot(self) -> None:
        """the libraries get the parent's sysroot"""
        self.prefix.symlink_to("/")
        self.configure(*LEAN, f"-DCMAKE_SYSROOT={self.prefix}")
        self.assertIn(f"--sysroot={self.prefix}", self.library_command())

    def test_configurations(self) -> None:
        """each configuration gets the definitions that the parent's libraries have in it"""
        self.configure(*LEAN, "-GNinja Multi-Config", "-DCMAKE_CONFIGURATION_TYPES=Debug;Release",
                       before=own("fmt::fmt", "11.0") + "target_compile_definitions(own_fmt PUBLIC IN_$<CONFIG>)")
        for configuration in ("Debug", "Release"):
            self.meson = self.meson.with_name(f"meson-{configuration}")
            self.assertIn(f"-DIN_{configuration}", self.library_command())

    def test_fast_math(self) -> None:
        """a parent's fast math causes no warning, and changes no key's shard"""
        for compiler, flags in itertools.product(COMPILERS, ("-O2 -ffast-math", "-Ofast")):
            self.configure(*LEAN, f"-DCMAKE_CXX_COMPILER={compiler}", f"-DCMAKE_CXX_FLAGS={flags}")
            self.check_rounding(self.meson)
            shutil.rmtree(self.build)

    def test_windows(self) -> None:
        """on Windows it says how else to build"""
        self.assertIn("MinGW-w64", self.configure(before="set(WIN32 TRUE)", fails=True))


@unittest.skipUnless(shutil.which("micromamba"), "there is no micromamba")
class Conda(Project):
    def test_put_and_get(self) -> None:
        """with protobuf and gRPC of conda-forge beside the system's, a program puts and gets with one copy of each library"""
        run("micromamba", "create", "--yes", "--quiet", "--prefix", self.prefix, "--override-channels", "--channel", "conda-forge",
            "libgrpc", "libprotobuf", "zlib")
        self.write("main.cpp", (ROOT / "tests" / "build" / "consumers" / "uses_testing.cpp").read_text() + """
#include <google/protobuf/timestamp.pb.h>
#include <grpc/grpc.h>
const int printed = std::printf("%s %s\\n", std::string{google::protobuf::Timestamp{}.GetTypeName()}.c_str(), grpc_version_string());
""")
        # These libraries need the newer C++ runtime of their prefix.
        said = self.configure(f"-DCMAKE_PREFIX_PATH={self.prefix}", "-DCMAKE_CXX_STANDARD_LIBRARIES=" + str(self.prefix / "lib/libstdc++.so.6"),
                              before="find_package(Protobuf CONFIG REQUIRED)\nfind_package(gRPC CONFIG REQUIRED)",
                              links="norikv::testing protobuf::libprotobuf gRPC::grpc++")
        self.assertNotIn("Warning", said)
        run("cmake", "--build", self.build)
        self.assertRegex(run(self.build / "program"), r"google.protobuf.Timestamp \d.*\nput and get agree")
        loaded = [Path(path) for path in re.findall(r"=> (\S+)", run("ldd", self.build / "program"))]
        for name in ("protobuf", "grpc.", "grpc++.", "absl_base.", "ssl.", "crypto.", "z."):
            self.assertEqual([path.parent.resolve() for path in loaded if path.name.startswith(f"lib{name}")], [self.prefix / "lib"], name)


if __name__ == "__main__":
    report.main()

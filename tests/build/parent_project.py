"""A user's project in a temporary folder, and imitations of the systems that it is built on."""

import json
import os
import re
import shlex
import shutil
import sys
import tempfile
import unittest
from collections.abc import Iterable
from pathlib import Path
from unittest import mock

from without_grpc import ROOT, run

sys.path.insert(0, str(ROOT / "tests" / "support"))
import compilers  # noqa: E402

CXX = compilers.command("c++")
COMPILERS = [name for name in (compilers.command("g++")[-1], "clang++-22") if shutil.which(name)] or ["c++"]
JUMP = """#include <cstdio>
#include <string>
#include <norikv/routing.hpp>
int main(int, char** words) { std::printf("%u", norikv::jump_hash(std::stoull(words[1]), std::stoul(words[2]))); }
"""


def variable(module: str, name: str) -> Path:
    return Path(run("pkg-config", f"--variable={name}", module).strip())


def read_module(module: str) -> str:
    """The text of an installed pkg-config module."""
    return (variable(module, "pcfiledir") / f"{module}.pc").read_text()


def compile_commands(build: Path) -> dict[str, str]:
    return {unit["output"]: unit["command"] for unit in json.loads((build / "compile_commands.json").read_text())}


def compile_command(build: Path, part: str) -> str:
    return next(command for output, command in compile_commands(build).items() if part in output)


class ParentProject(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="norikv-parent-"))
        self.addCleanup(shutil.rmtree, self.folder)
        environment = mock.patch.dict(os.environ)
        environment.start()
        self.addCleanup(environment.stop)
        os.environ.pop("LD_LIBRARY_PATH", None)  # Meson points it at its own build of the library
        self.build, self.prefix = self.folder / "build", self.folder / "prefix"
        self.write("main.cpp", "int main() {}\n")

    def write(self, name: str, text: str) -> Path:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)  # it may be a link to a file of the system
        path.write_text(text)
        if text.startswith("#!"):
            path.chmod(0o755)
        return path

    def add_norikv(self) -> None:
        """Puts the sources into subprojects/norikv, with wraps that can't download anything."""
        copy = self.folder / "subprojects" / "norikv"
        for name in ("include", "proto", "src", "subprojects/packagefiles"):
            shutil.copytree(ROOT / name, copy / name)
        for name in ("CMakeLists.txt", "meson.build", "meson_options.txt", "node/meson.build"):
            self.write(f"subprojects/norikv/{name}", (ROOT / name).read_text())
        for wrap in (ROOT / "subprojects").glob("*.wrap"):
            self.write(f"subprojects/norikv/subprojects/{wrap.name}", wrap.read_text().replace("https://", f"file://{self.folder}/"))

    def add_programs(self) -> None:
        """Adds the sources that a subproject builds only on request."""
        for name in ("bench", "examples", "node/addon", "tests"):
            shutil.copytree(ROOT / name, self.folder / "subprojects" / "norikv" / name)

    def mirror(self, name: str, search_path: str, hidden: tuple[str, ...]) -> str:
        """Returns a folder with links to all entries of a search path, except the hidden ones."""
        (self.folder / name).mkdir()
        entries = {entry.name: entry for place in reversed(search_path.split(":")) for entry in Path(place).glob("*")}
        for entry in entries.keys() - set(hidden):
            (self.folder / name / entry).symlink_to(entries[entry])
        return str(self.folder / name)

    def hide_programs(self, *names: str) -> None:
        cmake = shutil.which("cmake")
        os.environ["PATH"] = self.mirror("programs", f"{os.defpath}:{os.environ['PATH']}", names)
        if cmake and "cmake" not in names:  # The system's own may be too old.
            link = Path(os.environ["PATH"], "cmake")
            link.unlink()
            link.symlink_to(cmake)

    def hide_modules(self, *names: str) -> None:
        hidden = tuple(f"{name}.pc" for name in names)
        os.environ["PKG_CONFIG_LIBDIR"] = self.mirror("modules", str(variable("pkg-config", "pc_path")), hidden)

    def hide_expected(self) -> None:
        self.hide_headers("tl")

    def hide_headers(self, *names: str) -> None:
        """Makes CXX a compiler that lacks these entries of /usr/include."""
        places = re.findall(r"^ (/\S+)$", run(*CXX, "-xc++", "-E", "-v", os.devnull), re.MULTILINE)
        places[places.index("/usr/include")] = self.mirror("headers", "/usr/include", names)
        flags = " ".join(f"-idirafter {place}" for place in places)
        os.environ["CXX"] = str(self.write("compiler", f'#!/bin/sh\nexec {shlex.join(CXX)} -nostdinc {flags} "$@"\n'))

    def unpack_expected(self, subprojects: Path) -> None:
        """Provides our wrap of tl-expected without a download, by using the system's header."""
        unpacked = subprojects / "expected-1.1.0"
        shutil.copytree(ROOT / "subprojects" / "packagefiles" / "tl-expected", unpacked)
        shutil.copytree("/usr/include/tl", unpacked / "include" / "tl")

    def install_expected(self) -> None:
        for name in ("include/tl", "share/cmake/tl-expected"):
            shutil.copytree(Path("/usr", name), self.prefix / name)

    def install_static_grpc(self) -> None:
        """Puts the archives of gRPC into the prefix. Like newer versions, it names what they need as private."""
        modules = variable("grpc", "pcfiledir")
        for name in ("gpr", "grpc", "grpc++"):
            text = (modules / f"{name}.pc").read_text().replace("Libs.private:", "#").replace(f"-l{name} ", f"-l{name}\nLibs.private: ")
            self.write(f"prefix/lib/pkgconfig/{name}.pc", re.sub(r"libdir=.*", f"libdir={self.prefix}/lib", text))
            (self.prefix / "lib" / f"lib{name}.a").symlink_to(modules.parent / f"lib{name}.a")

    def link_command(self, target: str = "program") -> str:
        return run("ninja", "-C", self.build, "-t", "commands", target).splitlines()[-1]

    def check_rounding(self, build: Path) -> None:
        """Compiles only the routing of a Meson build, and checks the keys whose shard depends on exact arithmetic."""
        unit = next(output for output in compile_commands(build) if "libnorikv_public" in output)
        self.assertNotIn("warning:", run("ninja", "-C", build, unit))
        source = self.write("jump.cpp", JUMP)
        # The unit's other functions need the rest of the library, but the program does not call them.
        run(*CXX, "-std=c++20", f"-I{ROOT / 'include'}", source, build / unit, "-static", "-Wl,--unresolved-symbols=ignore-all",
            "-o", self.folder / "jump")
        vectors = re.findall(r"^\w+ (\d+) (\d+) (\d+)", (ROOT / "tests" / "data" / "rounding_vectors.txt").read_text(), re.MULTILINE)
        self.assertEqual(len(vectors), 6)
        for key_hash, shards, shard in vectors:
            self.assertEqual(run(self.folder / "jump", key_hash, shards), shard)

    def check_grpc_links(self) -> None:
        """Links a program that starts gRPC with the libraries of `program`, without compiling norikv."""
        libraries = re.findall(r"(?<= )(?:-[lL]\S+|/\S+\.(?:a|so))(?= |$)", self.link_command())
        self.assertIn(f"{self.prefix}/lib/libgrpc.a", libraries)
        self.assertNotIn("libssl.a", self.link_command())
        source = self.write("grpc.cpp", "#include <grpc/grpc.h>\nint main() { grpc_init(); grpc_shutdown_blocking(); }\n")
        run(*CXX, source, *libraries, "-o", self.folder / "grpc")
        run(self.folder / "grpc")


class MesonParent(ParentProject):
    meson: str | Path = "meson"

    def setUp(self) -> None:
        super().setUp()
        self.add_norikv()

    def configure(self, *options: str, defaults: str = "", before: str = "", after: str = "", grpc: str = "disabled",
                  wraps: Iterable[str] = ()) -> str:
        self.write("meson.build", f"""project('user', 'cpp', default_options: {["cpp_std=c++20", *defaults.split()]})
{before}
executable('program', 'main.cpp', dependencies: dependency('norikv', fallback: 'norikv'))
{after}
""")
        return run(self.meson, "setup", self.build, self.folder, f"--force-fallback-for={','.join(['norikv', *wraps])}",
                   f"-Dnorikv:grpc={grpc}", *options)


class NewestMeson(MesonParent):
    requirement = "meson"

    @classmethod
    def setUpClass(cls) -> None:
        tools = Path(tempfile.mkdtemp(prefix="norikv-meson-"))
        cls.addClassCleanup(shutil.rmtree, tools)
        run(sys.executable, "-m", "venv", tools)
        run(tools / "bin" / "pip", "install", "--quiet", cls.requirement)
        cls.meson = tools / "bin" / "meson"

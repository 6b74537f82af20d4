#!/usr/bin/env python3
"""Ordinary settings of a parent or of this project, with the installed Meson and the newest one. Few units are compiled."""

import configparser
import itertools
import json
import os
import re
import shutil
from pathlib import Path
from unittest import mock

from parent_project import COMPILERS, ROOT, MesonParent, NewestMeson, compile_command, compile_commands, run, variable
from without_grpc import report, wrap_of


def has_node_headers() -> bool:
    node = shutil.which("node")
    return node is not None and (Path(node).resolve().parents[1] / "include" / "node" / "node_api.h").exists()


PROGRAMS = ["cli", "examples", "tests", "benchmarks"] + (["node"] if has_node_headers() else [])
ALL_PROGRAMS = [f"-Dnorikv:{name}=enabled" for name in PROGRAMS]
PARENTS_UNIT = "program.p/main.cpp.o"

# Like OpenSSL's, it names its folder in the Makefile without quotes, and passes CFLAGS to a shell.
CONFIGURE = r"""
use Cwd 'realpath'; use File::Basename; use File::Spec;
my $sources = File::Spec->abs2rel(realpath(dirname($0)), realpath('.'));
my ($flags) = grep(/^CFLAGS=/, @ARGV);
open(my $file, '>', 'Makefile');
print $file "$flags\nbuild_generated: $sources/Configure\n\tprintf '%s\\n' \$(CFLAGS) >words\nclean:\n";
"""


class Installed(MesonParent):
    def strict_units(self) -> list[str]:
        return [unit for unit, command in compile_commands(self.build).items() if re.findall(r" -W(no-)?error(?= )", command)[-1:] == [""]]

    def standards(self) -> dict[str, str]:
        return {unit: re.findall(r" --?std=(\S+)", f" -std=none {command}")[-1] for unit, command in compile_commands(self.build).items()}

    def configure_alone(self, *options: str) -> str:
        self.add_programs()
        return run(self.meson, "setup", self.build, self.folder / "subprojects" / "norikv", *options)

    def unpack(self, name: str) -> Path:
        """Imitates the download of a wrap. Each name in its build file becomes an empty source."""
        wraps = self.folder / "subprojects" / "norikv" / "subprojects"
        wrap = configparser.ConfigParser()
        wrap.read(wraps / f"{name}.wrap")
        folder = Path(shutil.copytree(wraps / "packagefiles" / name, self.folder / "subprojects" / wrap["wrap-file"]["directory"]))
        (folder / "include").mkdir()
        for word in re.findall(r"'(\w[\w/.]*)'", (folder / "meson.build").read_text()):
            self.write(str(folder / (word if word.endswith((".c", ".cc")) else f"src/google/protobuf/{word}.cc")), "")
        return folder

    def test_werror_in_project(self) -> None:
        """werror in the parent's project() does not reach the library"""
        self.configure(defaults="werror=true")
        self.assertEqual(self.strict_units(), [PARENTS_UNIT])

    def test_werror_on_command_line(self) -> None:
        """the parent's -Dwerror=true reaches no source of ours, and not the linker"""
        self.add_programs()
        self.configure("-Dwerror=true", *ALL_PROGRAMS, grpc="enabled")
        self.assertEqual(self.strict_units(), [PARENTS_UNIT])
        self.assertLessEqual((self.build / "build.ninja").read_text().count("--fatal-warnings"), 1)

    def test_werror_as_flag(self) -> None:
        """the flag -Werror of a parent stops neither the libraries, nor the command, nor the add-on"""
        self.add_programs()
        products = [f"-Dnorikv:{name}=enabled" for name in PROGRAMS if name in ("cli", "node")]
        self.configure(*products, before="add_global_arguments('-Werror', language: 'cpp')")
        commands = compile_commands(self.build)
        self.assertEqual([unit for unit in self.strict_units() if " -w " not in commands[unit]], [PARENTS_UNIT])

    def test_werror_in_wraps(self) -> None:
        """the parent's werror reaches no wrap; `./dev platforms wraps` checks those that need their real sources"""
        names = ["fmt", "protobuf", "xxhash", "zlib"]
        for name in names:
            self.unpack(name)
        self.configure("-Dwerror=true", wraps=names)
        for target in ("libfmt.a", "libprotobuf.so", "/protoc.p", "libxxhash.a", "libz.a"):
            self.assertNotIn("-Werror", compile_command(self.build, target))

    def test_flags_of_fmt(self) -> None:
        """the wrap of fmt gives no flag to the C and assembly files of a parent that uses it"""
        self.unpack("fmt")
        self.write("own.c", "")
        self.configure(wraps=["fmt"], after="add_languages('c')\nexecutable('own', 'own.c', dependencies: dependency('fmt'))")
        self.assertIn("subprojects/fmt-", compile_command(self.build, "own.p"))
        self.assertNotRegex(compile_command(self.build, "own.p"), " --?include")

    def test_own_werror(self) -> None:
        """-Dnorikv:werror=true works, unless Meson can't tell it from the parent's option, which a message then says"""
        said = self.configure("-Dnorikv:werror=true")
        can_tell = [int(part) for part in run(self.meson, "--version").split(".")[:2]] < [1, 8]
        self.assertEqual(any("libnorikv_core" in unit for unit in self.strict_units()), can_tell)
        self.assertEqual("werror is ignored" in said, not can_tell)

    def test_werror_alone(self) -> None:
        """without a parent, werror works"""
        self.configure_alone("-Dwerror=true", "-Dgrpc=disabled", "-Dtests=disabled")
        self.assertTrue(any("libnorikv_core" in unit for unit in self.strict_units()))

    def test_old_standard(self) -> None:
        """all our sources get C++23 if the parent's command line has an older standard, and Meson does not warn"""
        self.add_programs()
        said = self.configure("-Dcpp_std=c++17", *ALL_PROGRAMS, grpc="enabled")
        self.assertEqual({unit: standard for unit, standard in self.standards().items() if standard != "c++23"}, {PARENTS_UNIT: "c++17"})
        self.assertNotIn("WARNING: Consider", said)

    def test_other_standards(self) -> None:
        """our own option cpp_std does not change the standard of our sources"""
        for given in ("gnu++14", "none", "gnu++20"):
            self.build = self.folder / f"build-{given}"
            self.configure(f"-Dnorikv:cpp_std={given}")
            self.assertEqual({standard for unit, standard in self.standards().items() if unit != PARENTS_UNIT}, {"c++23"})

    def test_auto_features(self) -> None:
        """the parent's --auto-features=enabled builds none of our programs, except those that our own option asks for"""
        self.add_programs()
        self.configure("--auto-features=enabled", "-Dnorikv:prometheus=disabled", "-Dnorikv:cli=enabled", grpc="enabled")
        targets = json.loads(run(self.meson, "introspect", "--targets", self.build))
        self.assertEqual({target["name"] for target in targets if target["type"] in ("executable", "shared module")}, {"program", "norikv"})

    def test_auto_without_plugin(self) -> None:
        """without gRPC's plugin the tests are left out, and nothing is downloaded"""
        self.hide_programs("grpc_cpp_plugin")
        said = self.configure_alone()
        self.assertRegex(said, r"tests +: NO")
        self.assertNotIn("Downloading", said)

    def test_auto_without_catch2(self) -> None:
        """without Catch2 the tests are left out, and nothing is downloaded"""
        self.hide_programs("cmake")
        self.hide_modules("catch2")
        said = self.configure_alone()
        self.assertRegex(said, r"tests +: NO")
        self.assertNotIn("Downloading", said)

    def test_auto_without_cli11(self) -> None:
        """the command is left out if a library of it can neither be found nor downloaded"""
        self.hide_programs("cmake")
        self.hide_modules("CLI11")
        self.assertRegex(self.configure_alone("--wrap-mode=nodownload", "-Dtests=disabled"), r"command norikv +: NO")

    def test_tests_without_plugin(self) -> None:
        """-Dtests=enabled names the missing plugin, and fetches no second gRPC"""
        self.hide_programs("grpc_cpp_plugin")
        with self.assertRaisesRegex(AssertionError, "ERROR: .*need -Dgrpc=enabled and grpc_cpp_plugin"):
            self.configure_alone("-Dtests=enabled")

    def test_protoc_is_not_installed(self) -> None:
        """of protobuf's wrap, only the runtime is installed"""
        self.unpack("protobuf")
        self.configure(wraps=["protobuf"])
        installed = json.loads(run(self.meson, "introspect", "--installed", self.build)).values()
        self.assertEqual({Path(path).name.partition(".")[0] for path in installed if "proto" in Path(path).name},
                         {"libprotobuf", "libprotobuf-lite"})

    def test_xxhash_for_debugging(self) -> None:
        """the wrap of xxHash compiles with -Og, as an option or as a flag; the system's header replaces the download"""
        sources = self.unpack("xxhash")
        shutil.copy(variable("libxxhash", "includedir") / "xxhash.h", sources)
        (sources / "xxhash.c").write_text('#define XXH_STATIC_LINKING_ONLY\n#define XXH_IMPLEMENTATION\n#include "xxhash.h"\n')
        for name, option in {"option": "-Doptimization=g", "flag": "-Dc_args=-O2 -Og -g"}.items():
            self.build = self.folder / f"build-{name}"
            self.configure(option, wraps=["xxhash"])
            self.assertIn(" -Og ", compile_command(self.build, "libxxhash.a"))
            run("ninja", "-C", self.build, f"subprojects/{sources.name}/libxxhash.a")

    def test_xxhash_optimised(self) -> None:
        """an optimised build keeps xxHash's forced inlining, also if a flag overrides -Og"""
        self.unpack("xxhash")
        for name, options in {"option": ["--buildtype=release"], "flag": ["-Doptimization=g", "-Dc_args=-O2"]}.items():
            self.build = self.folder / f"build-{name}"
            self.configure(*options, wraps=["xxhash"])
            self.assertNotIn("XXH_NO_INLINE_HINTS", compile_command(self.build, "libxxhash.a"))

    def test_openssl_with_spaces(self) -> None:
        """OpenSSL is configured although there are spaces in a flag, and on the way from the build folder to the sources"""
        self.build = self.folder / "the build"
        self.folder /= "the project"
        self.write("main.cpp", "")
        self.add_norikv()
        sources = self.unpack("openssl")
        (sources / "Configure").write_text(CONFIGURE)
        with mock.patch.dict(os.environ, CFLAGS="'-I/my headers'"):
            self.configure(wraps=["openssl"])
        self.assertIn("-I/my headers", (self.build / "subprojects" / sources.name / "words").read_text().splitlines())

    def test_update(self) -> None:
        """`meson subprojects update` fetches a new commit with the README's wrap"""
        git = ["git", "-C", self.folder / "origin", "-c", "user.name=tests", "-c", "user.email=tests@localhost"]
        self.write("origin/meson.build", "project('norikv')\n")
        self.write("user/meson.build", "project('user')\n")
        self.write("user/subprojects/norikv.wrap", wrap_of(ROOT / "README.md", f"file://{self.folder}/origin"))
        run(*git, "init")
        for command in ("download", "update"):
            self.write(f"origin/before-{command}", "")
            run(*git, "add", "--all")
            run(*git, "commit", f"--message=before {command}")
            run(self.meson, "subprojects", command, "--sourcedir", self.folder / "user")
        self.assertTrue((self.folder / "user" / "subprojects" / "norikv" / "before-update").exists())


class Newest(NewestMeson, Installed):
    def test_later_standard(self) -> None:
        """a later standard on the parent's command line applies only to the parent; Meson 1.0 does not know this one"""
        self.configure("-Dcpp_std=c++26")
        self.assertEqual({unit: standard for unit, standard in self.standards().items() if standard != "c++23"}, {PARENTS_UNIT: "c++26"})

    def test_xxhash_for_build_machine(self) -> None:
        """a cross build can use the wrap of xxHash for its own tools, with their flags; Meson 1.0 has no such subprojects"""
        self.unpack("xxhash")
        file = self.write("cross.ini", "[binaries]\ncpp = 'c++'\nar = 'ar'\npkg-config = 'pkg-config'\n")
        shutil.copy(self.folder / "subprojects" / "norikv" / "subprojects" / "xxhash.wrap", self.folder / "subprojects")
        self.write("meson.build", "project('user', 'cpp')\ndependency('libxxhash', native: true)\n")
        run(self.meson, "setup", self.build, self.folder, f"--cross-file={file}", "--force-fallback-for=xxhash", "-Dbuild.c_args=-Og")
        self.assertIn("XXH_NO_INLINE_HINTS", compile_command(self.build, "libxxhash.a"))


class FlagsAsString(NewestMeson):
    requirement = "meson==1.9.1"

    def test_xxhash(self) -> None:
        """the wrap of xxHash is configured although this Meson returns a subproject's own c_args as a string"""
        shutil.copytree(ROOT / "subprojects" / "packagefiles" / "xxhash", self.folder / "subprojects" / "xxhash")
        self.write("subprojects/xxhash/xxhash.c", "")
        self.write("meson.build", "project('user', 'cpp')\nsubproject('xxhash')\n")
        run(self.meson, "setup", self.build, self.folder, "-Doptimization=g", "-Dxxhash:c_args=-DUNUSED")
        self.assertIn("XXH_NO_INLINE_HINTS", compile_command(self.build, "libxxhash.a"))


class Compiled(MesonParent):
    def test_release(self) -> None:
        """a release build of the TLS layer has no warning"""
        self.configure(defaults="buildtype=release")
        self.assertNotIn("warning:", run("ninja", "-C", self.build, "subprojects/norikv/src/transport/tls/libnorikv_tls.a"))

    def test_fast_math(self) -> None:
        """a parent's fast math causes no warning, and changes no key's shard"""
        for compiler, flag in itertools.product(COMPILERS, ("-ffast-math", "-Ofast")):
            self.build = self.folder / f"build-{Path(compiler).name}{flag}"
            os.environ["CXX"] = compiler
            self.configure(defaults="buildtype=release", before=f"add_global_arguments('{flag}', language: 'cpp')")
            self.check_rounding(self.build)
            self.assertNotIn("-fno-fast-math", compile_command(self.build, PARENTS_UNIT))

    def test_release_of_command(self) -> None:
        """a release build of the command's libraries has no warning"""
        self.configure("-Dnorikv:cli=enabled", defaults="buildtype=release")
        libraries = [f"subprojects/norikv/src/cli/libnorikv_cli_{name}.a" for name in ("input", "parts")]
        self.assertNotIn("warning:", run("ninja", "-C", self.build, *libraries))


if __name__ == "__main__":
    report.main()

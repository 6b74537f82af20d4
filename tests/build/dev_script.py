#!/usr/bin/env python3
"""What ./dev demands of a system, where it stops, and what it runs. Meson, Ninja and apt are hidden or replaced by scripts."""

import json
import os
import signal
import subprocess
from collections import Counter

from parent_project import ROOT, ParentProject, run
from without_grpc import report

LOGGED_TEST = json.dumps({"name": "norikv:library / unit", "result": "OK", "stdout": "2 passed, 0 failed"})
MESON = f"""#!/bin/sh
case $1 in
  --version) echo "${{MESON_VERSION:-1.0.0}}" ;;
  setup)
    echo "$@" >>configured
    echo "$MESON_OUTPUT"
    mkdir -p build-node build-address build-undefined build-thread; touch build/build.ninja ;;
  test)
    case "$*" in *--list*) [ "$8" != unit ] || echo 'norikv:library / unit'; exit ;; esac
    echo "$@" >>tested
    env -0 >environment
    mkdir -p "$3/meson-logs"
    echo '{LOGGED_TEST}' >"$3/meson-logs/testlog.json" ;;
esac
"""
# ThreadSanitizer can miss two writes at the same instant. A relaxed flag separates them without synchronising the threads.
DATA_RACE = """static long shared;
static std::atomic<bool> written;
std::thread other([] { ++shared; written.store(true, std::memory_order_relaxed); });
while (!written.load(std::memory_order_relaxed)) {}
++shared;
other.join();"""
# Each has the fault of one sanitizer, and then exits as the command does when it has found no key.
FAULTS = {"address": "int* p = new int; delete p; *p = 1;", "undefined": "volatile int most = 2147483647; most = most + 1;",
          "thread": DATA_RACE}


class Dev(ParentProject):
    def setUp(self) -> None:
        super().setUp()
        self.dev = self.write("dev", (ROOT / "dev").read_text())
        self.write("dev-packages.sh", (ROOT / "dev-packages.sh").read_text())
        self.write("tests/summary.py", (ROOT / "tests" / "summary.py").read_text())
        self.hide_programs("apt-get", "h2load", "grpc_cpp_plugin", "dpkg-source")
        self.write("programs/meson", MESON)
        self.write("programs/pkg-config", '#!/bin/sh\ncase " $MISSING " in *" $2 "*) exit 1 ;; esac\n')
        for name in ("c++", "cmake", "dpkg", "ninja", "node", "npm", "openssl", "protoc"):
            self.write(f"programs/{name}", "#!/bin/sh\n")
        os.environ.pop("CXX", None)
        self.write("build/examples/norikv-demo", "#!/bin/sh\necho demonstration\n")
        os.environ["MISSING"] = "catch2 benchmark glib-2.0 nlohmann_json prometheus-cpp-core"

    def install_all(self) -> None:
        os.environ["MISSING"] = ""
        for name in ("grpc_cpp_plugin", "dpkg-source"):
            self.write(f"programs/{name}", "#!/bin/sh\n")

    def add_apt(self, script: str) -> None:
        self.write("programs/apt-get", f"#!/bin/sh\n{script}\n")
        self.write("programs/sudo", '#!/bin/sh\nexec "$@"\n')

    def test_demo(self) -> None:
        """the demonstration needs only the libraries, and Meson is not asked for parts whose packages it would download"""
        self.assertIn("demonstration", run(self.dev, "demo"))
        self.assertIn("-Dcli=disabled -Dtests=disabled", (self.folder / "configured").read_text())

    def test_own_needs(self) -> None:
        """a command lists the packages that it uses, and no others"""
        wanted = {"cli": "nlohmann-json3-dev", "example glib_loop": "libglib2.0-dev", "simulate": "protobuf-compiler-grpc catch2",
                  "bench": "protobuf-compiler-grpc nghttp2-client", "bench --micro": "protobuf-compiler-grpc libbenchmark-dev",
                  "test": "protobuf-compiler-grpc catch2", "node --native": "nlohmann-json3-dev dpkg-dev",
                  "test --rest": "nlohmann-json3-dev protobuf-compiler-grpc catch2 prometheus-cpp-dev libglib2.0-dev"}
        for command, packages in wanted.items():
            said = run(self.dev, *command.split(), fails=True)
            self.assertEqual([line.split()[0] for line in said.splitlines() if line.startswith("  ")], packages.split(), command)

    def test_installed_later(self) -> None:
        """the build is configured again when a package has been installed, and only then"""
        run(self.dev, "demo")
        self.assertNotIn("configuring", run(self.dev, "demo"))
        os.environ["MISSING"] = os.environ["MISSING"].replace("glib-2.0", "")
        self.assertIn("configuring", run(self.dev, "demo"))

    def test_probes(self) -> None:
        """a package is probed once, and a missing one again after an installation"""
        self.install_all()
        self.write("programs/pkg-config", '#!/bin/sh\necho "$2" >>probed\n[ "$2" != catch2 ] || [ -f installed ]\n')
        self.add_apt("touch installed")
        self.assertIn("installing catch2", run(self.dev, "setup"))
        probed = Counter((self.folder / "probed").read_text().split())
        self.assertEqual({module: times for module, times in probed.items() if times > 1}, {"catch2": 2})

    def add_other_generators(self) -> None:
        """The system has the libraries without their generators, and others are in the PATH."""
        self.install_all()
        self.write("programs/pkg-config", "#!/bin/sh\ncase $1 in --variable=prefix) echo /usr ;; --modversion) echo 3.21.12 ;; esac\n")
        self.write("programs/dpkg", '#!/bin/sh\ngrep -qx "$2" installed\n')
        self.write("programs/protoc", "#!/bin/sh\necho libprotoc 35.1\n")
        self.add_apt('[ "$1" != install ] || echo "$4" >>installed')

    def test_other_generators(self) -> None:
        """a command installs the generators that it uses, although others are in the PATH"""
        self.add_other_generators()
        installed = self.write("installed", "")
        run(self.dev, "demo")
        self.assertEqual(installed.read_text().split(), ["protobuf-compiler"])
        run(self.dev, "test")
        self.assertEqual(installed.read_text().split(), ["protobuf-compiler", "protobuf-compiler-grpc"])

    def test_matching_generators(self) -> None:
        """the user's own generators are enough if they have the library's version"""
        self.add_other_generators()
        self.write("programs/protoc", "#!/bin/sh\necho libprotoc 3.21.12\n")
        self.assertNotIn("protobuf-compiler", run(self.dev, "test"))

    def test_generators_not_installable(self) -> None:
        """if a generator can't be installed, the command shows Meson's warning and goes on"""
        self.add_other_generators()
        self.add_apt("exit 1")
        os.environ["MESON_OUTPUT"] = "meson.build:1: WARNING: protoc 35.1 does not match"
        self.assertRegex(run(self.dev, "demo"), "(?s)install the package protobuf-compiler.*protoc 35.1 does not match.*demonstration")

    def test_other_pkg_config(self) -> None:
        """a pkg-config that hides installed libraries is named with a remedy, and one that finds them is accepted"""
        other = self.write("other/pkg-config", "#!/bin/sh\nexit 1\n")
        os.environ["PATH"] = f"{other.parent}:{os.environ['PATH']}"
        self.add_apt("")
        said = run(self.dev, "demo", fails=True)
        self.assertRegex(said, f'{other} comes first in the PATH .* PATH="{self.folder}/programs:')
        self.assertNotIn("libuv1-dev", said)
        self.write("other/pkg-config", "#!/bin/sh\n")
        self.assertIn("demonstration", run(self.dev, "demo"))

    def test_failed_step(self) -> None:
        """the package for Node is not made if its licences are refused"""
        self.install_all()
        self.write("node/static_libraries.sh", "#!/bin/sh\n")
        self.write("node/notices.py", "raise SystemExit('unknown licence')")
        self.assertEqual(run(self.dev, "node", "--native", fails=True).splitlines()[-1], "unknown licence")

    def test_library(self) -> None:
        """the tests of the library, and repeating one of them, need neither Node nor CMake"""
        self.install_all()
        for name in ("cmake", "node", "npm"):
            (self.folder / "programs" / name).unlink()
        remark, counts = run(self.dev, "test").splitlines()[-2:]
        self.assertIn(".ci/run", remark)
        self.assertEqual(counts, "2 passed, 0 failed")
        run(self.dev, "test", "unit")
        self.assertIn("  cmake ", run(self.dev, "test", "cmake", fails=True))

    def test_without_http_parser(self) -> None:
        """the tests go on without a parser for the HTTP example, and say so"""
        self.install_all()
        os.environ["MISSING"] = "libllhttp"
        self.write("programs/c++", "#!/bin/sh\n! grep -q http_parser\n")
        self.assertRegex(run(self.dev, "test", "--rest"), "(?s)http_service is left out.*2 passed")

    def test_old_tools(self) -> None:
        """a tool that is too old is named, with what to do"""
        os.environ["MESON_VERSION"] = "0.61.2"
        self.assertRegex(run(self.dev, "demo", fails=True), r"Meson 0\.61\.2 is too old: 1\.0 .*pipx install meson")
        del os.environ["MESON_VERSION"]
        for macros, old in (("__GNUC__ 15", "g++ 15"), ("__GNUC__ 4\n#define __clang_major__ 21", "clang 21"),
                            ("__GNUC__ 16", None), ("__GNUC__ 4\n#define __clang_major__ 22", None)):
            self.write("programs/c++", f"#!/bin/sh\necho '#define {macros}'\n")
            (self.folder / "build" / "build.ninja").unlink(missing_ok=True)
            said = run(self.dev, "demo")
            if old:
                self.assertIn(f"{old} is too old", said)
            else:
                self.assertNotIn("too old", said)
        self.write("programs/node", "#!/bin/sh\necho v24.1.0\n")
        self.assertIn("Node v24.1.0 is too old", run(self.dev, "node", fails=True))

    def test_sanitizers(self) -> None:
        """with the options of ./dev sanitize, a report ends a program with a signal"""
        self.install_all()
        for name in ("lsan", "tsan"):
            self.write(f"tests/support/{name}.supp", "")
        for kind, fault in FAULTS.items():
            with self.subTest(kind):
                run(self.dev, "sanitize", kind)
                variables = dict(entry.split("=", 1) for entry in (self.folder / "environment").read_text().split("\0") if entry)
                # An empty program comes first, so that a mistake in the faulty one is not taken for a missing sanitizer.
                source = self.write("fault.cpp", "int main() {}\n")
                compiler = ["c++", f"-fsanitize={kind}", "-pthread", source, "-o", self.folder / "fault"]
                if subprocess.run(compiler, check=False, capture_output=True, env={"PATH": os.defpath}).returncode != 0:
                    self.skipTest(f"the compiler has no sanitizer {kind}")
                self.write("fault.cpp", f"#include <atomic>\n#include <thread>\nint main() {{ {fault} return 1; }}\n")
                subprocess.run(compiler, check=True, env={"PATH": os.defpath})
                ended = subprocess.run([self.folder / "fault"], check=False, capture_output=True, text=True, env=variables)
                if "unexpected memory mapping" in ended.stderr:
                    self.skipTest("ThreadSanitizer does not support this kernel's address space")
                self.assertRegex(ended.stderr, "Sanitizer: |runtime error: ")
                self.assertEqual(ended.returncode, -signal.SIGABRT, ended.stderr)

    def test_ci(self) -> None:
        """.ci/run runs each step although one fails, and ends with the sum"""
        self.install_all()
        ci = self.write(".ci/run", (ROOT / ".ci" / "run").read_text())
        self.write("programs/clang-format-14", "#!/bin/sh\n")
        self.write("programs/clang-tidy-22", "#!/bin/sh\n")
        self.write("ensurepip.py", "")
        self.write("build/src/cli/norikv", "#!/bin/sh\n")
        self.write(".ci/lint.py", "raise SystemExit('a finding')")
        self.assertEqual(run(ci, fails=True).splitlines()[-3:], ["  repeat: NORIKV_WERROR=1 ./dev lint --new", "", "6 passed, 1 failed"])
        self.assertRegex((self.folder / "tested").read_text(), "--suite library norikv:\n.*--no-suite library --no-suite long .*\n.*without grpc")
        self.write(".ci/lint.py", "")
        self.assertEqual(run(ci).splitlines()[-1], "6 passed, 0 failed")


if __name__ == "__main__":
    report.main()

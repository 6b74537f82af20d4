#!/usr/bin/env python3
"""Checks all includes against the permitted dependencies between layers (src/README.md)."""

import re
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

# A layer may include itself, the standard library, the public headers, and what is named here: other layers, then foreign headers.
LAYERS = {
    "include/norikv": ([], []),
    "include/norikv/testing": ([], []),
    "src/platform": ([], ["uv.h"]),
    "src/platform/posix": (["src/platform"], ["crt_externs.h", "dlfcn.h", "linux/tcp.h"]),
    "src/platform/windows": (["src/platform"], ["uv.h", "mstcpip.h", "process.h", "wincrypt.h", "windows.h"]),
    "src/util": (["src/platform"], ["fmt/", "sanitizer/"]),
    "src/public": (["src/util"], ["xxhash.h", "fmt/"]),
    "src/wire": (["src/util"], ["google/protobuf/", "norikv.pb.h"]),
    "src/core": (["src/util", "src/wire"], []),
    "src/flow": (["src/util", "src/wire", "src/core"], []),
    "src/watch": (["src/util"], []),
    "src/loop": (["src/platform", "src/util"], ["uv.h"]),
    "src/transport/tls": (["src/platform", "src/util"], ["openssl/"]),
    "src/transport/tcp": (["src/platform", "src/util"], []),
    "src/transport/grpc": (["src/platform", "src/platform/posix", "src/core", "src/wire", "src/loop", "src/util", "src/transport/tls",
                            "src/transport/tcp"], ["grpc/", "grpcpp/"]),
    "src/transport/h2": (["src/platform", "src/core", "src/wire", "src/loop", "src/util", "src/transport/tls", "src/transport/tcp"],
                         ["nghttp2/", "openssl/", "uv.h", "zlib.h"]),
    "src/client": (["src/platform", "src/util", "src/wire", "src/core", "src/flow", "src/watch",
                    "src/loop", "src/transport/tls", "src/transport/grpc", "src/transport/h2"], []),
    "src/connect": (["src/platform", "src/util", "src/core", "src/client"], ["uv.h"]),
    "src/url": (["src/platform", "src/util", "src/loop", "src/client"], []),
    "src/testing": (["src/platform", "src/platform/posix", "src/util", "src/wire", "src/transport/tls"],
                    ["grpc/", "grpcpp/", "norikv.pb.h", "norikv.grpc.pb.h", "uv.h", "google/protobuf/", "linux/filter.h"]),
    "src/prometheus": ([], ["prometheus/"]),
    "src/cli": (["src/platform/posix", "src/util"], ["CLI/", "fmt/", "nlohmann/", "uv.h"]),
}
# The only public headers that use a third-party library.
FOREIGN_BY_FILE = {"include/norikv/prometheus.hpp": ["prometheus/"], "include/norikv/format.hpp": ["fmt/"]}
# Only these may include the headers of norikv-testing.
USES_TESTING = {"include/norikv/testing", "src/testing", "src/cli"}
# What the standard library does not offer: fork, signals, terminals, addresses.
POSIX = {"arpa/", "fcntl.h", "net/", "netdb.h", "netinet/", "poll.h", "pthread.h", "signal.h", "spawn.h", "sys/", "termios.h",
         "unistd.h"}
# The parts that are not built for Windows, and the one file that src/platform has for all systems.
NEEDS_POSIX = ("src/platform/posix/", "src/platform/endpoints.cpp", "src/transport/grpc/", "src/testing/", "src/cli/")
# Only these may ask which system or compiler they are built for.
MAY_TEST_SYSTEM = (*NEEDS_POSIX, "src/platform/", "include/norikv/export.hpp")

SYSTEM_MACRO = re.compile(r"\b(_WIN32|_WIN64|_MSC_VER|__MINGW\d+__|__linux__|__APPLE__|__unix__|is_windows)\b")
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.MULTILINE)


def layer_of(path):
    """The longest layer that holds a path relative to the project, or None."""
    return max((layer for layer in LAYERS if path.startswith(layer + "/")), key=len, default=None)


def matches(name, patterns):
    return any(name.startswith(pattern) if pattern.endswith("/") else name == pattern for pattern in patterns)


def refusal(layer, kind, name, also=()):
    """Why a file of a layer may not include a name; None if it may. `also`: extra headers allowed for this file."""
    dependencies, foreign = LAYERS[layer][0], [*LAYERS[layer][1], *also]
    if name.startswith("norikv/testing/"):
        return None if layer in USES_TESTING else f"{layer} may not use norikv-testing"
    if name.startswith("norikv/") or name == "tl/expected.hpp":
        return None  # the public API
    if matches(name, foreign):
        return None
    if matches(name, POSIX):
        return f"{layer} is portable and may not include {name}: use src/platform"
    if kind == "<" and "/" not in name and not name.endswith((".h", ".hpp")):
        return None  # the standard library
    target = layer_of("src/" + name)
    if kind == '"' and target is not None:
        return None if target == layer or target in dependencies else f"{layer} -> {target} is not a permitted dependency"
    return f"{layer} may not include {name}"


def complaints(layer, text, also=()):
    found = (refusal(layer, kind, name, also) for kind, name in INCLUDE.findall(text))
    return [reason for reason in found if reason]


def extra_headers(name):
    return [*FOREIGN_BY_FILE.get(name, ()), *(POSIX if name.startswith(NEEDS_POSIX) else ())]


def sources():
    for folder in ("include", "src"):
        for path in sorted((ROOT / folder).rglob("*")):
            if path.suffix in (".hpp", ".cpp", ".h", ".cc"):
                yield path, path.relative_to(ROOT).as_posix()


class Layers(unittest.TestCase):
    def test_dependencies(self):
        """every include is permitted by the table"""
        bad = [f"{name}: {reason}" for path, name in sources() if (layer := layer_of(name))
               for reason in complaints(layer, path.read_text(encoding="utf-8"), extra_headers(name))]
        self.assertEqual(bad, [])

    def test_every_file_has_a_layer(self):
        """every source file belongs to a layer"""
        self.assertEqual([name for _, name in sources() if layer_of(name) is None], [])

    def test_upward_dependency_is_found(self):
        """a dependency on a higher layer is found"""
        self.assertEqual(len(complaints("src/core", '#include "client/client_core.hpp"\n')), 1)
        self.assertEqual(len(complaints("src/loop", '#include "core/session.hpp"\n')), 1)
        self.assertEqual(len(complaints("src/cli", '#include "wire/wire.hpp"\n')), 1)

    def test_foreign_header_is_found(self):
        """a foreign header outside its layer is found"""
        for header in ("uv.h", "grpcpp/grpcpp.h", "google/protobuf/message_lite.h", "nghttp2/nghttp2.h", "xxhash.h", "fmt/core.h"):
            self.assertEqual(len(complaints("src/core", f"  # include <{header}>\n")), 1, header)
            self.assertEqual(len(complaints("include/norikv", f"#include <{header}>\n")), 1, header)

    def test_system_header_is_found(self):
        """a header of the system in a portable part is found"""
        for name in ("src/util/random.cpp", "src/transport/h2/socket.cpp", "src/platform/sockets.hpp"):
            for header in ("<unistd.h>", "<sys/socket.h>", "<windows.h>", '"platform/posix/descriptors.hpp"'):
                self.assertEqual(len(complaints(layer_of(name), f"#include {header}\n", extra_headers(name))), 1, (name, header))
        self.assertEqual(complaints("src/testing", "#include <unistd.h>\n", extra_headers("src/testing/port.cpp")), [])

    def test_system_macros(self):
        """no portable part asks which system it is built for"""
        self.assertEqual([f"{name}: {macro}" for path, name in sources() if not name.startswith(MAY_TEST_SYSTEM)
                          for macro in SYSTEM_MACRO.findall(path.read_text(encoding="utf-8"))], [])

    def test_testing_is_not_for_the_library(self):
        """the library does not use norikv-testing"""
        self.assertEqual(len(complaints("src/client", "#include <norikv/testing/cluster.hpp>\n")), 1)
        self.assertEqual(complaints("src/cli", "#include <norikv/testing/cluster.hpp>\n"), [])

    def test_what_is_allowed_passes(self):
        """what the table allows passes"""
        self.assertEqual(complaints("src/core", '#include "core/ids.hpp"\n#include "wire/wire.hpp"\n#include <vector>\n'
                                                "#include <norikv/types.hpp>\n"), [])
        self.assertEqual(complaints("src/loop", "#include <uv.h>\n"), [])


if __name__ == "__main__":
    report.main()

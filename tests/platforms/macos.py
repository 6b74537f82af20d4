"""Compiles for macOS what the native build compiles, with the headers of the installed libraries. Nothing is linked."""

import json
import os
import shlex
from concurrent.futures import ThreadPoolExecutor

from commands import ROOT, WORK, install_tools, library_headers, run

BUILD = ROOT / "build"
LIBRARIES = "CLI absl fmt google grpc grpcpp http_parser.h llhttp.h nghttp2 nlohmann openssl prometheus tl uv uv.h xxhash.h zconf.h zlib.h"


def compile_all():
    """Returns the errors of each unit, empty if it has none. Zig's cache skips the units that have not changed."""
    zig, _ = install_tools()
    folders = [library_headers(WORK / "macos" / "include", *LIBRARIES.split()),
               library_headers(WORK / "macos" / "configured", "x86_64-linux-gnu/openssl") / "x86_64-linux-gnu"]

    def errors_of(unit):
        words = shlex.split(unit["command"].replace("-isystem ", "-isystem"))
        flags = [word for word in words if word.startswith(("-I", "-isystem", "-D", "-std", "--std"))]
        try:
            run(zig, "c++", "-target", "aarch64-macos.14.0", "-g0", "-fno-sanitize=undefined", "-Werror=unguarded-availability",
                *flags, *(f"-isystem{folder}" for folder in folders), "-c", unit["file"],
                "-o", WORK / "macos" / unit["output"].replace("/", "-"), cwd=BUILD)
        except AssertionError as error:
            return str(error)
        return ""

    units = json.loads((BUILD / "compile_commands.json").read_text())
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(errors_of, (unit for unit in units if unit["output"].startswith(("src/", "examples/", "node/")))))

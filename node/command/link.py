#!/usr/bin/env python3
"""Links the command `norikv` for the package, from the objects of an ordinary build and Debian's static libraries.

Like the add-on it loads only the C runtime, because few systems have the libstdc++ of GCC 16. A static glibc would crash
in the system's modules for OpenSSL and for name lookup.

usage: link.py BUILD LIBRARIES PROGRAM: BUILD has built src/cli/norikv, and LIBRARIES is the folder of static_libraries.sh.
Writes PROGRAM, and PROGRAM.LICENSES with the notices of all that is linked in.
"""

from __future__ import annotations

import shlex
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from notices import notices  # noqa: E402

# gRPC names re2 only as a library, but newer versions of re2 need further parts of Abseil.
MODULES = ["grpc++", "re2", "protobuf", "libuv-static", "libnghttp2", "zlib", "openssl"]
RUNTIME = {"-lc", "-ldl", "-lm", "-lpthread", "-lrt", "-latomic"}
# The linker does not see headers, and the archive of fmt is not one of Debian's files.
OTHER_PACKAGES = ["libcli11-dev", "libexpected-dev", "libfmt-dev", "libxxhash-dev", "nlohmann-json3-dev"]


def output(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


def archive_of(flag: str) -> str:
    """The archive that a linker flag means, which is either -lNAME or -l:FILE."""
    return flag.removeprefix("-l:") if flag.startswith("-l:") else f"lib{flag.removeprefix('-l')}.a"


def link(build: Path, libraries: Path, program: Path) -> set[Path]:
    """Returns the archives that the linker has read, except those of the runtime."""
    # These include the objects of the shared libraries that the ordinary command loads.
    objects = [name for name in output("ninja", "-t", "inputs", "src/cli/norikv", cwd=build).split() if name.endswith(".o")]
    flags = output("pkg-config", "--static", "--libs", *MODULES).split()
    archives = sorted({archive_of(flag) for flag in flags if flag.startswith("-l") and flag not in RUNTIME})
    ordinary = shlex.split(output("ninja", "-t", "commands", "-s", "src/cli/norikv", cwd=build))
    compiler = ordinary[:ordinary.index("-o")]  # The system's c++ may be older than that of the build.
    read = output(*compiler, "-s", "-pthread", "-Wl,--gc-sections,--as-needed,--trace", "-static-libstdc++", "-o", program, *objects,
                  "-Wl,--start-group", libraries / "lib" / "libfmt.a", *(f"-l:{name}" for name in archives), "-Wl,--end-group",
                  cwd=build)
    return {Path(name).resolve() for name in read.splitlines() if Path(name).name in archives}


def main(build: Path, libraries: Path, program: Path) -> None:
    # This fails if an archive belongs to no package, because its licence is unknown then.
    owners = output("dpkg-query", "--search", *link(build, libraries, program))
    packages = {*OTHER_PACKAGES, *(line.split(":")[0] for line in owners.splitlines())}
    Path(f"{program}.LICENSES").write_text(notices(f"The program {program.name}", packages, libraries))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))

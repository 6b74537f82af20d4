#!/usr/bin/env python3
"""Links the command `norikv` statically, from the objects of an ordinary build and Debian's static libraries.

usage: link.py BUILD LIBRARIES PROGRAM: BUILD has built src/cli/norikv, and LIBRARIES is the folder of static_libraries.sh.
Writes PROGRAM, and PROGRAM.LICENSES with the notices of all that is linked in.
"""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
MODULES = ["grpc++", "protobuf", "libuv-static", "libnghttp2", "zlib", "libxxhash", "openssl"]
# The linker does not see headers, and the archive of fmt is not one of Debian's files.
OTHER_PACKAGES = ["libcli11-dev", "libexpected-dev", "libfmt-dev", "nlohmann-json3-dev"]
COMMON_LICENSES = Path("/usr/share/common-licenses")

PREFACE = """\
The program {name} is linked statically with the following packages of Debian.
Their notices follow, and then the licences that these refer to.

{packages}
`apt-get source SOURCE=VERSION` and https://snapshot.debian.org have their sources.

The GNU C Library (glibc) is covered by the GNU Lesser General Public License, version 2.1 or later.
You may modify the program and reverse engineer it. To link it with another glibc, install that
one and run `./dev node` in the sources of norikv-cpp.
"""


def output(*command: str | Path, cwd: Path = HERE) -> str:
    """Shows stderr only after a failure, because glibc warns of each function that could load a module."""
    done = subprocess.run(command, cwd=cwd, check=False, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stderr}{command[0]} failed")
    return done.stdout


def link(build: Path, libraries: Path, program: Path) -> set[Path]:
    """Returns the files that the linker has read."""
    # These include the objects of the shared libraries that the ordinary command loads.
    objects = [name for name in output("ninja", "-t", "inputs", "src/cli/norikv", cwd=build).split() if name.endswith(".o")]
    archives = [f"{libraries}/lib/libfmt.a", *output("pkg-config", "--static", "--libs", *MODULES).split()]
    read = output("c++", "-static-pie", "-s", "-Wl,--gc-sections,--trace", "-o", program, "-x", "c", HERE / "name_lookup.c",
                  "-x", "none", *objects, "-Wl,--start-group", *archives, "-Wl,--end-group", cwd=build)
    return {(build / name).resolve() for name in read.splitlines()}


def notices(program: Path, files: set[Path]) -> str:
    """Fails if a library of the system belongs to no package, because its licence is unknown then."""
    system = [file for file in files if file.is_relative_to("/usr/lib") or file.is_relative_to("/usr/local/lib")]
    owners = output("dpkg-query", "--search", *system)
    packages = sorted({*OTHER_PACKAGES, *(line.split(":")[0] for line in owners.splitlines())})
    versions = output("dpkg-query", "--show", "--showformat=  ${Package}: ${source:Package}=${source:Version}\n", *packages)
    texts: dict[str, str] = {}  # packages of one source have the same text
    for package in packages:
        texts.setdefault(Path("/usr/share/doc", package, "copyright").read_text(), package)
    for name in sorted(set(re.findall(rf"{COMMON_LICENSES}/([\w.-]*\w)", "".join(texts)))):
        texts.setdefault((COMMON_LICENSES / name).read_text(), f"{COMMON_LICENSES}/{name}")
    return PREFACE.format(name=program.name, packages=versions) + "".join(f"\n==== {name} ====\n\n{text}" for text, name in texts.items())


def main(build: Path, libraries: Path, program: Path) -> None:
    files = link(build, libraries, program)
    Path(f"{program}.LICENSES").write_text(notices(program, files))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))

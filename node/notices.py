#!/usr/bin/env python3
"""The notices of the Debian packages that are linked into the add-on or the command.

usage: notices.py FILE [--windows]: writes those of the add-ons for Linux, or of that for Windows. FILE is in the folder
of their libraries. Its first line names the licences, for package.py.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import tarfile
from collections.abc import Iterable
from pathlib import Path

HERE = Path(__file__).resolve().parent
COMMON_LICENSES = Path("/usr/share/common-licenses")
SPDX = "SPDX-License-Identifier: "
ADDON_PACKAGES = ["libexpected-dev", "libfmt-dev", "libnghttp2-dev", "libprotobuf-dev", "libssl-dev", "libxxhash-dev", "zlib1g-dev"]
# GCC's runtime is linked too, but its licence has an exception under which it needs no notice.
WINDOWS_PACKAGES = [*ADDON_PACKAGES, "mingw-w64-common"]
# By source package: the licences of the code that is linked. Debian's files also list those of tests and build scripts.
LICENSES = {
    "abseil": ["Apache-2.0"], "c-ares": ["MIT", "ISC"], "cli11": ["BSD-3-Clause"],
    "fmtlib": ["MIT"], "grpc": ["Apache-2.0", "BSD-3-Clause", "MIT"], "libuv1": ["MIT", "ISC", "BSD-2-Clause"], "nghttp2": ["MIT"],
    "nlohmann-json3": ["MIT"], "openssl": ["Apache-2.0"], "protobuf": ["BSD-3-Clause"], "re2": ["BSD-3-Clause", "dtoa"],
    "tl-expected": ["CC0-1.0"], "xxhash": ["BSD-2-Clause"], "zlib": ["Zlib"],
    "mingw-w64": ["ZPL-2.1", "MIT", "BSD-3-Clause"], "libzstd": ["BSD-3-Clause"],
}
# Debian's binary packages lack these. The Apache licence requires NOTICE files; Abseil and OpenSSL have none.
UPSTREAM_FILES = {"grpc": ["NOTICE.txt", "third_party/upb/third_party/utf8_range/LICENSE"]}

PREFACE = """\
{spdx}

{subject} contains code of the following packages of Debian.
Their notices follow, and then the licences that these refer to.

{packages}
`apt-get source SOURCE=VERSION` and https://snapshot.debian.org have their sources.
"""


def upstream_texts(source: str, version: str, folder: Path) -> dict[str, str]:
    """Downloads the source package into the folder, which static_libraries.sh has prepared. Returns names by text."""
    pattern = f"{source}_{version.split(':')[-1].rsplit('-', 1)[0]}.orig.tar.*z"
    if not any(folder.glob(pattern)):
        command = ["apt", "source", "apt-get", "source", "--download-only", "--only-source", f"{source}={version}"]
        subprocess.run([HERE / "private_apt.sh", *command], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    with tarfile.open(next(folder.glob(pattern))) as archive:
        members = {member.name.partition("/")[2]: member for member in archive}
        files = {name: archive.extractfile(members[name]) for name in UPSTREAM_FILES[source]}
        return {file.read().decode(): f"{source}: {name}" for name, file in files.items() if file}


def notices(subject: str, packages: Iterable[str], libraries: Path) -> str:
    """Fails for a package whose licences are not listed above. `libraries` is the folder of static_libraries.sh."""
    fields = "--showformat=${Package} ${source:Package} ${source:Version}\n"
    rows = [line.split() for line in subprocess.check_output(["dpkg-query", "--show", fields, *sorted(packages)], text=True).splitlines()]
    for row in rows:  # windows_libraries.sh records the versions that it has compiled, which can be newer
        if (compiled := libraries / f"{row[1]}.version").exists():
            row[2] = compiled.read_text().strip()
    if unknown := sorted({source for _, source, _ in rows} - LICENSES.keys()):
        sys.exit(f"node/notices.py does not know the licences of {', '.join(unknown)}")
    texts: dict[str, str] = {}  # packages of one source have the same text
    for package, _, _ in rows:
        texts.setdefault(Path("/usr/share/doc", package, "copyright").read_text(), package)
    for source, version in sorted({(source, version) for _, source, version in rows if source in UPSTREAM_FILES}):
        texts.update(upstream_texts(source, version, libraries))
    for name in sorted(set(re.findall(rf"{COMMON_LICENSES}/([\w.-]*\w)", "".join(texts)))):
        texts.setdefault((COMMON_LICENSES / name).read_text(), f"{COMMON_LICENSES}/{name}")
    spdx = SPDX + " AND ".join(sorted({name for _, source, _ in rows for name in LICENSES[source]}))
    versions = "".join(f"  {package}: {source}={version}\n" for package, source, version in rows)
    return PREFACE.format(spdx=spdx, subject=subject, packages=versions) + "".join(
        f"\n==== {name} ====\n\n{text}" for text, name in texts.items())


def linux_packages() -> list[str]:
    """The static OpenSSL of Debian 13 brings zstd with it."""
    flags = subprocess.check_output(["pkg-config", "--static", "--libs", "openssl"], text=True)
    return ADDON_PACKAGES + (["libzstd-dev"] if "zstd" in flags else [])


def runtime_of_windows(libraries: Path) -> str:
    """The compiler of windows_libraries.sh brings its own runtime, so Debian's package supplies only the notices."""
    record = json.loads(next((libraries / "gcc" / "conda-meta").glob("mingw-w64-ucrt-x86_64-crt-git-*.json")).read_text())
    return (f"\n==== The runtime of MinGW-w64 ====\n\nThe linked runtime is not that of Debian's mingw-w64, whose notices stand above. It is\n"
            f"conda-forge's build of version {record['version']}, whose source is at https://www.mingw-w64.org.\n")


def licenses_in(files: Iterable[Path]) -> list[str]:
    """The licences that those of the files name which `notices` has written."""
    lines = [file.read_text().partition("\n")[0] for file in files if file.name.endswith("LICENSES")]
    return sorted({name for line in lines for name in line.removeprefix(SPDX).split(" AND ")})


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--windows"]):
        sys.exit(__doc__)
    covered = ("The add-on for Windows", WINDOWS_PACKAGES) if sys.argv[2:] else ("Each add-on for Linux (*.node)", linux_packages())
    folder = Path(sys.argv[1]).parent
    Path(sys.argv[1]).write_text(notices(*covered, folder) + (runtime_of_windows(folder) if sys.argv[2:] else ""))

#!/usr/bin/env python3
"""Builds the npm package `norikv` from the compiled TypeScript, the add-on and the documents.

usage: package.py FOLDER ADD-ON... [FILE...]: one add-on (*.node) for each platform. The other files are copied into dist/:
the command (command/link.py), and the notices of the statically linked libraries (notices.py).
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import notices
import packed_documents

SOURCE = Path(__file__).resolve().parent
# By the field e_machine of ELF: the architecture's name in Node.
MACHINES = {62: "x64", 183: "arm64"}
# On Windows a package manager starts a command by pasting its first line into a batch file, followed by the path of the
# script, and there is no /bin/sh. cmd.exe knows neither # nor single quotes: it discards the error about /bin/sh, and
# goes on to run norikv.bin.js. Linux reads at most 256 bytes of the line, so it sees only /bin/sh. pnpm pastes the line
# into a shell script on Linux too, where -c then runs the script. macOS gets no package with an add-on for Windows.
WINDOWS_FIRST_LINE = "#!/bin/sh".ljust(257) + """-c '. "$0" # 2>NUL & node -e "require(process.argv[2]+`.js`)" '"""


def output(*command: str, cwd: Path) -> str:
    """Runs a program and returns its stdout; stderr goes to the terminal."""
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


@dataclass
class Addon:
    file: Path
    platform: str  # as in Node: linux-x64
    glibc: str | None  # the oldest version that has all its symbols
    needs_strip: bool = False  # `./dev node` strips those of cross builds with their own tools.


def describe(file: Path, host: str) -> Addon:
    """Only add-ons for Windows x64, or for Linux on one of MACHINES, may be for another platform than `host`."""
    content = file.read_bytes()
    if content.startswith(b"MZ"):
        return Addon(file, "win32-x64", None)
    machine = MACHINES.get(int.from_bytes(content[18:20], "little")) if content.startswith(b"\x7fELF") else None
    if machine is None:
        return Addon(file, host, None)
    platform = f"linux-{machine}"
    minors = [int(minor) for minor in re.findall(rb"\0GLIBC_2\.(\d+)", content)]
    return Addon(file, platform, f"2.{max(minors)}" if minors else None, needs_strip=platform == host)


def store(addons: list[Addon], dist: Path) -> None:
    """Copies the add-ons, and writes the module that src/addons.d.ts declares. Bundlers need its literal paths."""
    entries = ""
    for addon in addons:
        name = f"{addon.platform}.node"
        shutil.copy(addon.file, dist / name)
        if addon.needs_strip:
            output("strip", name, cwd=dist)
        entries += f'  "{addon.platform}": {{ glibc: {json.dumps(addon.glibc)}, load: () => require("./{name}") }},\n'
    (dist / "addons.js").write_text(f"exports.addons = {{\n{entries}}};\n")


def manifest(addons: list[Addon], documents: list[str], licenses: Sequence[str] = ()) -> str:
    """The package.json of the package, with which npm refuses other platforms. `licenses` are those of linked libraries."""
    fields = json.loads((SOURCE / "package.json").read_text())
    del fields["scripts"]  # they compile the add-on
    if licenses:
        fields["license"] = " AND ".join([f"({fields['license']})", *licenses])
    fields["files"] += documents
    for part, name in enumerate(["os", "cpu"]):
        fields[name] = sorted({addon.platform.split("-")[part] for addon in addons})
    glibc = [int(addon.glibc[2:]) for addon in addons if addon.glibc]
    if glibc:
        fields["engines"]["glibc"] = f">=2.{max(glibc)}"
    if len(glibc) == len(addons):  # with this field npm refuses every system but Linux
        fields["libc"] = ["glibc"]
    return json.dumps(fields, indent=2) + "\n"


def readme(addons: list[Addon]) -> str:
    """In the package the platforms are known."""
    platforms = [addon.platform + (f" (glibc {addon.glibc} or later)" if addon.glibc else "") for addon in addons]
    text = packed_documents.packed_text(packed_documents.README)
    return text.replace("## Installation\n", f"## Installation\n\nThis package runs on {' and '.join(platforms)}.\n")


def adapt_command(addons: list[Addon], script: Path) -> None:
    if any(addon.platform.startswith("win32") for addon in addons):
        script.write_text(WINDOWS_FIRST_LINE + "\n" + script.read_text().partition("\n")[2])


def install_tools(folder: Path) -> None:
    """Installs TypeScript, the linter and the bundler of the tests, unless the folder has them in these versions."""
    lock, installed = SOURCE / "package-lock.json", folder / "node_modules" / "installed.json"
    if installed.exists() and installed.read_bytes() == lock.read_bytes():
        return
    output("npm", "ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", cwd=folder)
    shutil.copy(lock, installed)


def assemble(folder: Path, *files: Path) -> None:
    """Fills the folder with the content of the package."""
    host = output("node", "-p", "`${process.platform}-${process.arch}`", cwd=SOURCE)
    addons = [describe(file, host) for file in files if file.suffix == ".node"]
    if not addons or len({addon.platform for addon in addons}) < len(addons):
        sys.exit(__doc__)
    for made in ("dist", "src", "command"):
        shutil.rmtree(folder / made, ignore_errors=True)
    shutil.copytree(SOURCE / "src", folder / "src")
    shutil.copytree(SOURCE / "command", folder / "command")
    for file in [*SOURCE.glob("*.json"), *SOURCE.parent.glob("LICENSE-*")]:
        shutil.copy(file, folder)
    install_tools(folder)
    subprocess.run(["node_modules/.bin/tsc"], cwd=folder, check=True, stdout=sys.stderr)  # it prints errors to stdout
    store(addons, folder / "dist")
    adapt_command(addons, folder / "command" / "norikv.bin")
    (folder / "package.json").write_text(manifest(addons, packed_documents.store(folder), notices.licenses_in(files)))
    (folder / "README.md").write_text(readme(addons))
    for file in files:
        if file.suffix != ".node":
            shutil.copy(file, folder / "dist")


def make(folder: Path, *files: Path) -> Path:
    """Returns the packed file, which is in the folder."""
    assemble(folder, *files)
    packed = json.loads(output("npm", "pack", "--json", cwd=folder))
    return folder / str(packed[0]["filename"])


if __name__ == "__main__":
    print(make(*(Path(argument) for argument in sys.argv[1:])))

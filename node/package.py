#!/usr/bin/env python3
"""Builds the npm package `norikv` from the compiled TypeScript, the add-on and the documents.

usage: package.py FOLDER ADD-ON [LICENSES]: LICENSES is a file with the licences of the statically linked libraries.
"""

import json
import shutil
import subprocess
import sys
from pathlib import Path

SOURCE = Path(__file__).resolve().parent


def output(*command: str, cwd: Path) -> str:
    """Runs a program and returns its stdout; stderr goes to the terminal."""
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def install_tools(folder: Path) -> None:
    """Installs TypeScript and the linter, unless the folder has them in these versions."""
    lock, installed = SOURCE / "package-lock.json", folder / "node_modules" / "installed.json"
    if installed.exists() and installed.read_bytes() == lock.read_bytes():
        return
    output("npm", "ci", "--no-audit", "--no-fund", cwd=folder)
    shutil.copy(lock, installed)


def make(folder: Path, addon: Path, licenses: Path | None = None) -> Path:
    """Returns the packed file, which is in the folder."""
    for made in ("dist", "src", "docs"):
        shutil.rmtree(folder / made, ignore_errors=True)
    shutil.copytree(SOURCE / "src", folder / "src")
    for file in [*SOURCE.glob("*.json"), SOURCE / "README.md", *SOURCE.parent.glob("LICENSE-*")]:
        shutil.copy(file, folder)
    # The documents that the README links to. Their relative path differs in the package.
    shutil.copytree(SOURCE.parent / "docs", folder / "docs")
    readme = folder / "README.md"
    readme.write_text(readme.read_text().replace("](../docs/", "](docs/"))
    install_tools(folder)
    output("node_modules/.bin/tsc", cwd=folder)
    platform = output("node", "-p", "`${process.platform}-${process.arch}`", cwd=folder)
    output("strip", "-o", f"dist/{platform}.node", str(addon.resolve()), cwd=folder)
    if licenses:
        shutil.copy(licenses, folder / "dist" / "LICENSES")
    packed = json.loads(output("npm", "pack", "--json", cwd=folder))
    return folder / str(packed[0]["filename"])


if __name__ == "__main__":
    print(make(*(Path(argument) for argument in sys.argv[1:])))

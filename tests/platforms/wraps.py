#!/usr/bin/env python3
"""`./dev platforms wraps`: builds a parent project from the wraps alone, in a minimal Debian 13.

This script gathers the sources and tools in build-platforms/wraps. Then it runs wraps/builds.py inside that Debian.
"""

import os
import re
import shutil
import subprocess
import sys

import sources
from commands import ROOT, WORK, node_on_host, run, write

HERE = WORK / "wraps"
MESONS = {"meson-newest": "meson", "meson-1.0": "meson==1.0.*"}


def install_tools() -> None:
    run(sys.executable, "-m", "venv", HERE / "venv")
    for name, requirement in MESONS.items():
        run(HERE / "venv" / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check", "--target", HERE / name, requirement)
        # pip names the Python of this system in the program's first line, and Ninja runs the program in the other one.
        program = HERE / name / "bin" / "meson"
        program.write_text("#!/usr/bin/python3\n" + program.read_text().partition("\n")[2])
    run("micromamba", "create", "--yes", "--quiet", "--prefix", HERE / "gcc-16", "--override-channels",
        "--channel", "conda-forge", "gxx_impl_linux-64=16")


def write_parent() -> None:
    """The parent takes norikv from git, with the wrap file of the README."""
    run("git", "init", "--quiet", "--bare", "--initial-branch=main", HERE / "norikv.git")
    run("git", "push", "--quiet", HERE / "norikv.git", "HEAD:refs/heads/main")
    clone = HERE / "clone"
    run("git", "clone", "--quiet", HERE / "norikv.git", clone)
    parent = shutil.copytree(clone / "tests" / "platforms" / "wraps" / "parent", HERE / "parent")
    wrap = re.findall(r"^```\n(\[wrap-git\]\n.*?)^```", (clone / "README.md").read_text(), re.MULTILINE | re.DOTALL)[0]
    write(parent / "subprojects" / "norikv.wrap", wrap.replace("ADDRESS-OF-THIS-GIT-REPOSITORY", f"file://{HERE / 'norikv.git'}"))
    for name in sources.DEBIAN:
        sources.provide(name, parent / "subprojects", clone)


def main() -> int:
    shutil.rmtree(HERE, ignore_errors=True)
    HERE.mkdir(parents=True)
    write_parent()
    install_tools()
    as_root = [] if os.geteuid() == 0 else ["sudo"]
    with node_on_host() as address:
        return subprocess.call([*as_root, ROOT / "tests" / "platforms" / "wraps" / "in_debian.sh", HERE,
                                f"NORIKV_TEST_CASE={os.environ.get('NORIKV_TEST_CASE', '')}",
                                "python3", HERE / "clone" / "tests" / "platforms" / "wraps" / "builds.py", HERE, address])


if __name__ == "__main__":
    sys.exit(main())

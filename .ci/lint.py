#!/usr/bin/env python3
"""Lints the C++ and Python files that are newer than the first release. Older files are left as they are.

usage: lint.py BUILD CLANG-FORMAT CLANG-TIDY    (`./dev lint --new` calls it)
"""

import json
import os
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from itertools import takewhile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
FIRST_RELEASE = "a301804"
PYTHON_TOOLS = ["ruff==0.17.9", "mypy==2.5.0"]
# Files that need an optional library, each with a source that is built only if that library is installed.
TRACING, PARSER = ROOT / "examples" / "tracing.cpp", ROOT / "examples" / "http_service" / "request_parser.cpp"
ASIO_ADAPTER, ASIO_TEST = ROOT / "examples" / "asio_adapter.hpp", ROOT / "tests" / "examples" / "asio_adapter_test.cpp"
NEEDS_LIBRARY = {TRACING: TRACING} | dict.fromkeys(PARSER.parent.iterdir(), PARSER)

Command = list[str | Path]
Flags = tuple[str, ...]


def git(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).splitlines()


def released_files() -> set[str]:
    """Today's names of the files of the first release. Commit by commit, because edits add up until git sees no rename."""
    moves = ["--name-status", "--find-renames", "--diff-filter=RD"]
    try:
        names = set(git("ls-tree", "-r", "--name-only", FIRST_RELEASE))
        changes = git("log", "--reverse", "--topo-order", "--format=", *moves, f"{FIRST_RELEASE}..HEAD")
    except subprocess.CalledProcessError:
        sys.exit(f"the history back to {FIRST_RELEASE} is missing: git fetch --unshallow")
    for change in filter(None, changes + git("diff", *moves, "HEAD")):
        _, old, *new = change.split("\t")
        if old in names:
            names.remove(old)
            names.update(new)
    return names


def new_files(*patterns: str) -> list[Path]:
    names = set(git("ls-files", "--cached", "--others", "--exclude-standard", "--", *patterns)) - released_files()
    return [ROOT / name for name in sorted(names) if (ROOT / name).exists()]


def python_checks(files: list[Path], build: Path) -> list[Command]:
    tools = build / "lint" / "python" / "bin"
    if not (tools / "pip").exists():
        subprocess.run([sys.executable, "-m", "venv", tools.parent], check=True)
    subprocess.run([tools / "pip", "install", "--quiet", "--disable-pip-version-check", *PYTHON_TOOLS], check=True)
    typed = [file for file in files if not file.is_relative_to(ROOT / "tests")]
    return [[tools / "ruff", "check", "--isolated", "--select", "E4,E7,E9,F,PLW", *files], [tools / "mypy", "--strict", *typed]]


def compiler_flags(build: Path) -> dict[Path, Flags]:
    """The flags of each source that is built. Meson's compilation database lists only the units that include them."""
    flags: dict[Path, Flags] = {}
    for unit in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(unit["command"].replace("-isystem ", "-isystem"))
        for source in re.findall(r"#include<(.*)>", (build / unit["file"]).read_text()):
            flags[Path(source).resolve()] = tuple(word for word in words if word.startswith(("-I", "-isystem", "-D", "--std")))
    return flags


def common_start(first: Path, second: Path) -> int:
    """How many characters the paths have in common at their start."""
    return len(list(takewhile(bool, map(str.__eq__, str(first), str(second)))))


def tidy_checks(files: list[Path], build: Path, tidy: str) -> list[Command]:
    """One run for all files of a target, because most of the time goes into the headers that they share."""
    flags = compiler_flags(build)

    def flags_of(file: Path) -> Flags:
        """Its own, or those of the nearest source, preferably in the same folder."""
        return flags[max(flags, key=lambda source: (source.parent == file.parent, common_start(source, file)))]

    units: dict[tuple[Flags, Path | None], list[Path]] = defaultdict(list)
    for file in files:
        if file.is_relative_to(ROOT / "node") and not any(source.parent == file.parent for source in flags):
            print(f"{file.relative_to(ROOT)}: not checked by clang-tidy, because Node's headers are not installed")
        elif file.is_relative_to(ROOT / "src" / "platform" / "windows"):
            print(f"{file.relative_to(ROOT)}: not checked by clang-tidy, because it needs the headers of Windows")
        elif file in (ASIO_ADAPTER, ASIO_TEST):
            print(f"{file.relative_to(ROOT)}: not checked by clang-tidy, because Debian 12's Asio has no coroutines with Clang")
        elif file in NEEDS_LIBRARY and NEEDS_LIBRARY[file] not in flags:
            print(f"{file.relative_to(ROOT)}: not checked by clang-tidy, because a library that it needs is not installed")
        else:
            units[flags_of(file), file if file.suffix == ".cpp" and file not in flags else None].append(file)
    only_new = "(" + "|".join(str(file.relative_to(ROOT)) for file in files) + ")$"
    commands: list[Command] = []
    for number, ((unit_flags, _), members) in enumerate(units.items()):
        unit = build / "lint" / f"unit{number}.cpp"
        unit.write_text("".join(f'#include "{file}"  // NOLINT(bugprone-suspicious-include)\n' for file in members))
        commands.append([tidy, "--quiet", f"--config-file={ROOT / '.clang-tidy'}", f"--header-filter={only_new}", unit,
                         "--", *unit_flags, f"-I{ROOT / 'include'}", f"-I{ROOT / 'src'}", f"-isystem{build / 'proto'}"])
    return commands


def main() -> int:
    build, formatter, tidy = Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3]
    (build / "lint").mkdir(exist_ok=True)
    sources, scripts = new_files("*.cpp", "*.hpp"), new_files("*.py")
    checks: list[Command] = [[formatter, "--dry-run", "--Werror", *sources], *python_checks(scripts, build), *tidy_checks(sources, build, tidy)]

    def fails(command: Command) -> bool:
        done = subprocess.run(command, cwd=build, check=False, capture_output=True, text=True)
        if done.returncode != 0:
            print(done.stdout + done.stderr, flush=True)
        return done.returncode != 0

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        failed = sum(pool.map(fails, checks))
    print(f"lint of {len(sources) + len(scripts)} files: {failed} of {len(checks)} checks have findings")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

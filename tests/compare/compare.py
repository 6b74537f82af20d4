#!/usr/bin/env python3
"""Compares today's code with a release, and prints what is worse now. Exit code 1: something is.

  programs  the release's examples and documented snippets work with today's code, after the steps of tests/compare/upgrade.py
  inputs    generated URLs, lists of keys and tables go through both commands
  work      one program runs with both libraries; on the real server if NORIKV_SERVER names its program

Intended differences are listed in tests/compare/exceptions.txt. Builds and logs are kept in build-compare/.
With NORIKV_TEST_TRANSPORT=h2, the work uses that transport.
"""

import argparse
import subprocess
import sys
import time

import findings
import inputs
import programs
import work
from builds import Release, note, released_commits

PARTS = ["programs", "inputs", "work"]


def main() -> int:
    parser = argparse.ArgumentParser("./dev compare", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("commit", metavar="COMMIT", nargs="?", help="the last release in CHANGELOG.md, which is the default, or a later commit")
    parser.add_argument("--part", action="append", choices=PARTS, help="only this part; may be repeated")
    parser.add_argument("--seed", type=int, default=1, help="for the inputs [1]")
    arguments = parser.parse_args()
    parts = arguments.part or PARTS

    start = time.monotonic()
    release = Release(arguments.commit or released_commits()[0])
    found: list[findings.Finding] = []
    if "programs" in parts:
        found += programs.compare(release)
    if "inputs" in parts:
        found += inputs.compare(release, arguments.seed)
    if "work" in parts:
        found += work.compare(release)

    worse = findings.report(found, release.log("findings"))
    print(f"{', '.join(parts)}: {worse} worse than in {release.version}, {len(found) - worse} excepted "
          f"({time.monotonic() - start:.0f} s; details in {release.log('findings')})")
    return 1 if worse else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as error:
        note(f"{error}\n{error.stdout or ''}")
        sys.exit(2)

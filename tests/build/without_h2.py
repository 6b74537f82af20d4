#!/usr/bin/env python3
"""Sources that depend on NORIKV_WITH_H2 also compile without it, with warnings as errors.

usage: without_h2.py BUILD-DIRECTORY
"""

import json
import os
import shlex
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SWITCH = "NORIKV_WITH_H2"
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

build = None


class WithoutH2(unittest.TestCase):
    def test_sources(self):
        """the client's sources compile without h2"""
        commands = [shlex.split(entry["command"]) for entry in json.loads((build / "compile_commands.json").read_text())]
        commands = [command for command in commands if f"-D{SWITCH}" in command]
        self.assertTrue(commands)
        for command in commands:
            command += [f"-U{SWITCH}", "-Werror", "-fsyntax-only", "-MF", os.devnull]
            done = subprocess.run(command, check=False, cwd=build, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    build = Path(sys.argv.pop(1)).resolve()
    report.main()

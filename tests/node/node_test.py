#!/usr/bin/env python3
"""The package for Node: packs it, installs the file elsewhere, and runs node/test there, each test counted by itself.

usage: node_test.py NORIKV FOLDER [ADD-ON [LICENSES]]: without an add-on Node is not installed, and that is said.
"""

import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / "support"), str(ROOT / "node")]
import package  # noqa: E402
import report  # noqa: E402

norikv, folder, *addon = (Path(argument).resolve() for argument in sys.argv[1:])
del sys.argv[1:]

# A line of the TAP protocol that tells a test's end.
END = re.compile(r"^(not )?ok \d+ - (.*?)( # SKIP.*)?$", re.MULTILINE)


def install():
    """The folder of a program that has installed the packed file, with the tests in it."""
    app = folder / "app"
    shutil.rmtree(app, ignore_errors=True)
    shutil.copytree(ROOT / "node" / "test", app)
    (app / "package.json").write_text("{}")
    file = package.make(folder / "package", *addon)
    subprocess.run(["npm", "install", "--offline", "--no-audit", "--no-fund", "--silent", file], cwd=app, check=True)
    print(f"packed {file}", file=sys.stderr)
    return app


def outcomes(file):
    """The tests of a file: name, whether it passed, and the output if not. A file that breaks off is a test that failed."""
    environment = os.environ | {"PATH": f"{norikv.parent}{os.pathsep}{os.environ['PATH']}"}
    command = ["node", "--test-reporter=tap", file]
    done = subprocess.run(command, check=False, cwd=file.parent, capture_output=True, text=True, env=environment)
    output = done.stdout + done.stderr
    found = [(match[2], not match[1]) for match in END.finditer(done.stdout)]
    if not found or (done.returncode != 0 and all(passed for _, passed in found)):
        found.append((f"{file.name} ends with exit code 0, not {done.returncode}", False))
    return [(name, passed, "" if passed else output) for name, passed in found]


def types(app):
    """Compiles a program that uses the types."""
    modules = folder / "package" / "node_modules"
    options = ["--strict", "--module", "node16", "--target", "es2022", "--lib", "es2022,esnext.disposable", "--typeRoots", modules / "@types"]
    command = [modules / ".bin" / "tsc", "--noEmit", *options, "types.mts"]
    done = subprocess.run(command, check=False, cwd=app, capture_output=True, text=True)
    return "TypeScript accepts what the types allow, and nothing else", done.returncode == 0, done.stdout


def lint():
    """Runs the linter, with its recommended rules, on the sources, the tests and the benchmark."""
    biome = folder / "package" / "node_modules" / ".bin" / "biome"
    command = [biome, "lint", "--error-on-warnings", "--colors=off", "src", "test", ROOT / "bench" / "node"]
    done = subprocess.run(command, check=False, cwd=ROOT / "node", capture_output=True, text=True)
    return "Biome finds nothing in the TypeScript and JavaScript", done.returncode == 0, done.stdout + done.stderr


class NodeTest(unittest.TestCase):
    """One test that Node has run."""

    def __init__(self, name, passed=True, output="", skipped=""):
        super().__init__("check")
        self.name, self.passed, self.output, self.skipped = name, passed, output, skipped

    def id(self):
        return self.name

    def shortDescription(self):
        return self.name

    def check(self):
        if self.skipped:
            self.skipTest(self.skipped)
        self.assertTrue(self.passed, self.output)


def load_tests(_loader, _tests, _pattern):
    if not addon:
        return unittest.TestSuite([NodeTest("the package for Node", skipped="Node 18 or later with its headers is not installed")])
    app = install()
    ran = [outcome for file in sorted(app.glob("*.test.mjs")) for outcome in outcomes(file)]
    return unittest.TestSuite(NodeTest(*outcome) for outcome in [lint(), types(app), *ran])


if __name__ == "__main__":
    report.main()

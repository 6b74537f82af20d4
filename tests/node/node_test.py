#!/usr/bin/env python3
"""The package for Node: packs it, installs the file elsewhere, and runs node/test there, each test counted by itself.

usage: node_test.py NORIKV FOLDER [ADD-ON... [FILE...]]: the files are those of package.py. Without an add-on Node is
not installed, and that is said.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / "support"), str(ROOT / "tests" / "examples"), str(ROOT / "node")]
import documents  # noqa: E402
import package  # noqa: E402
import packed_documents  # noqa: E402
import report  # noqa: E402

norikv, folder, *addon = (Path(argument).resolve() for argument in sys.argv[1:])
del sys.argv[1:]

# A program that uses all public types; see record_types.cjs.
RECORD = ROOT / "tests" / "node" / "recorded_types.mts"

# A line of the TAP protocol that tells a test's end, and the indented details that follow it.
END = re.compile(r"^(not )?ok \d+ - (.*?)( # SKIP.*)?$((?:\n  .*)*)", re.MULTILINE)


def install():
    """The folder of a program that has installed the packed file, with the tests in it."""
    app = folder / "app"
    shutil.rmtree(app, ignore_errors=True)
    shutil.copytree(ROOT / "node" / "test", app)
    shutil.copy(RECORD, app)
    (app / "package.json").write_text("{}")
    file = package.make(folder / "package", *addon)
    subprocess.run(["npm", "install", "--offline", "--no-audit", "--no-fund", "--silent", file], cwd=app, check=True)
    print(f"packed {file}", file=sys.stderr)
    return app


def outcomes(file):
    """The tests of a file: name, whether it passed, its details, why it was skipped. A file that breaks off fails."""
    # As under `npm test`, the package's own command comes first.
    own, tools = (str(folder / name / "node_modules" / ".bin") for name in ("app", "package"))
    programs = [own, str(norikv.parent), tools, os.environ["PATH"]]
    environment = os.environ | {"PATH": os.pathsep.join(programs)}
    command = ["node", "--test-reporter=tap", file]
    done = subprocess.run(command, check=False, cwd=file.parent, capture_output=True, text=True, env=environment)
    found = [(match[2], not match[1], match[4], match[3] or "") for match in END.finditer(done.stdout)]
    if not found or (done.returncode != 0 and all(passed for _, passed, _, _ in found)):
        found.append((f"{file.name} ends with exit code 0, not {done.returncode}", False, done.stdout + done.stderr, ""))
    elif done.returncode != 0:
        print(done.stdout + done.stderr, file=sys.stderr)  # for Meson's log
    return found


def packed_files(app):
    """The tests of the packed command skip if it is missing, so this check has to notice that it was lost."""
    dist = app / "node_modules" / "norikv" / "dist"
    missing = [file.name for file in addon if file.suffix != ".node" and not (dist / file.name).exists()]
    return "the installed package has the command and the licences that were given to it", not missing, f"missing: {missing}"


def search_paths(app):
    """Only `./dev node` makes a package for other machines, and only it adds notices."""
    if sys.platform != "linux" or not any(file.name == "LICENSES" for file in addon):
        return []
    binaries = [file for file in (app / "node_modules" / "norikv" / "dist").iterdir() if file.read_bytes().startswith(b"\x7fELF")]
    found = [file.name for file in binaries if re.search("RPATH|RUNPATH", subprocess.check_output(["readelf", "-d", file], text=True))]
    return [("no packaged binary searches a folder of the machine that has built it", bool(binaries) and not found, f"found: {found}")]


def types(app):
    """Compiles the programs that use the types."""
    modules = folder / "package" / "node_modules"
    options = ["--strict", "--module", "nodenext", "--target", "es2026", "--lib", "es2026,esnext.disposable", "--typeRoots", modules / "@types"]
    programs = sorted(app.glob("*.mts"))
    command = [modules / ".bin" / "tsc", "--noEmit", "--exactOptionalPropertyTypes", "--skipDefaultLibCheck", *options, *programs]
    done = subprocess.run(command, check=False, cwd=app, capture_output=True, text=True)
    return "TypeScript accepts what the types allow, and nothing else", done.returncode == 0, done.stdout


# What the snippets of the manual take from the reader's program. The types of the package are not among these names.
READERS_NAMES = """
declare const client: import('norikv').Client;
declare const users: { id: number }[];
declare const defaults: unknown;
declare function reload(settings: unknown): Promise<void>;
declare function rebalance(members: { id: string }[]): Promise<void>;
declare function reconnect(host: string | undefined, port: string | undefined): Promise<void>;
"""


def readme_types(app):
    """Checks each snippet by itself, with the types of the web, which are stricter about a Buffer than Node's."""
    modules = folder / "package" / "node_modules"
    blocks = re.findall(r"^```(js|ts)\n(.*?)^```", (ROOT / "node" / "README.md").read_text(), re.MULTILINE | re.DOTALL)
    snippets = app / "readme"
    snippets.mkdir()
    (snippets / "names.d.ts").write_text(READERS_NAMES)
    for number, (language, text) in enumerate(blocks, 1):
        (snippets / f"snippet{number}.m{language}").write_text(text)
    options = ["--strict", "--allowJs", "--checkJs", "--module", "nodenext", "--target", "es2026", "--types", "node",
               "--lib", "es2026,esnext.disposable,esnext.temporal,dom", "--typeRoots", modules / "@types"]
    command = [modules / ".bin" / "tsc", "--noEmit", "--skipLibCheck", *options, *sorted(snippets.iterdir())]
    done = subprocess.run(command, check=False, cwd=app, capture_output=True, text=True)
    return "every snippet of the README passes a strict check of its types", bool(blocks) and done.returncode == 0, done.stdout


def lint():
    """Runs the linter, with its recommended rules, on the sources, the tests and the benchmark."""
    biome = folder / "package" / "node_modules" / ".bin" / "biome"
    command = [biome, "lint", "--error-on-warnings", "--colors=off", "git", "src", "test", ROOT / "bench" / "node"]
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


class Packaging(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)

    def test_platforms(self):
        """the package states the architectures and the glibc of its add-ons"""
        addons = []
        for machine, versions in [(62, b"\0GLIBC_2.4\0GLIBC_2.34"), (183, b"\0GLIBC_2.36\0GLIBCXX_3.4.40")]:
            file = self.folder / f"{machine}.node"
            file.write_bytes(b"\x7fELF".ljust(18) + machine.to_bytes(2, "little") + versions)
            addons.append(package.describe(file, "linux-x64"))
        fields = json.loads(package.manifest(addons, []))
        self.assertEqual((fields["os"], fields["cpu"], fields["engines"]["glibc"]), (["linux"], ["arm64", "x64"], ">=2.36"))
        self.assertIn("linux-x64 (glibc 2.34 or later) and linux-arm64 (glibc 2.36 or later)", package.readme(addons))

    def test_windows(self):
        """a package with an add-on for Windows can be installed there, and its command still runs here"""
        (self.folder / "linux.node").write_bytes(b"\x7fELF".ljust(18) + b">\0\0GLIBC_2.34")
        (self.folder / "windows.node").write_bytes(b"MZ")
        addons = [package.describe(file, "linux-x64") for file in self.folder.glob("*.node")]
        fields = json.loads(package.manifest(addons, []))
        self.assertEqual((fields["os"], fields["engines"]["glibc"], fields.get("libc")), (["linux", "win32"], ">=2.34", None))
        if sys.platform == "linux":
            script = Path(shutil.copy(ROOT / "node" / "command" / "norikv.bin", self.folder))
            package.adapt_command(addons, script)
            self.assertEqual(script.read_text()[:256].split(), ["#!/bin/sh"])  # all that the kernel reads
            (self.folder / "norikv").symlink_to(shutil.which("printf"))
            self.assertEqual(subprocess.check_output([script, "%s,", "a b", "$c"], env={"PATH": self.folder}), b"a b,$c,")
            pasted = f'exec {script.read_text().splitlines()[0][2:]} "{script}" "$@"'  # as in the script that pnpm writes
            self.assertEqual(subprocess.check_output(["/bin/sh", "-c", pasted, "sh", "%s,", "a b"], env={"PATH": self.folder}), b"a b,")

    def test_manifests(self):
        """the package.json for git addresses agrees with that of the package"""
        root, own = (json.loads((place / "package.json").read_text()) for place in (ROOT, ROOT / "node"))
        for field in ("name", "version", "license", "engines"):
            self.assertEqual(root[field], own[field])
        self.assertEqual(list(root["exports"]), list(own["exports"]))
        self.assertEqual(root["bin"], {name: f"node/{path}" for name, path in own["bin"].items()})
        self.assertEqual([path for path in packed_documents.linked_files()
                          if not any(path.is_relative_to(entry) or path.match(entry) for entry in root["files"])], [])

    def test_record(self):
        """today's types are the recorded ones"""
        today = subprocess.check_output(["node", RECORD.parent / "record_types.cjs", folder / "package"], text=True)
        self.assertEqual(today.splitlines(), RECORD.read_text().splitlines(), "see tests/node/record_types.cjs")

    def test_links(self):
        """every link in the installed package leads to a file in it, and to a heading there"""
        installed = folder / "app" / "node_modules" / "norikv"
        pages = list(installed.rglob("*.md"))
        self.assertIn(installed / "docs" / "server.md", pages)
        self.assertEqual(documents.broken_links(pages, installed), [])

    def test_unbuilt(self):
        """an installation from git says what to run if it lacks tools, or was not built"""
        git = shutil.copytree(ROOT / "node" / "git", self.folder / "node" / "git")
        (self.folder / "cat").symlink_to(shutil.which("cat"))
        (self.folder / "dirname").symlink_to(shutil.which("dirname"))
        for program, file, advice in [("sh", "build.sh", "(?s)meson is missing.*apt-get install"), ("node", "index.js", "--ignore-scripts")]:
            done = subprocess.run([shutil.which(program), git / file], check=False, capture_output=True, text=True, env={"PATH": self.folder})
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, advice)


def load_tests(loader, _tests, _pattern):
    if not addon:
        return unittest.TestSuite([NodeTest("the package for Node", skipped="Node 26 or later with its headers is not installed")])
    app = install()
    with ThreadPoolExecutor(2) as pool:  # one file takes about as long as all others, which mostly wait
        files = pool.map(outcomes, sorted(app.glob("*.test.mjs")))
        checks = [pool.submit(lint), pool.submit(types, app), pool.submit(readme_types, app)]
    ran = [packed_files(app), *search_paths(app)] + [check.result() for check in checks] + [outcome for file in files for outcome in file]
    return unittest.TestSuite([*(NodeTest(*outcome) for outcome in ran), loader.loadTestsFromTestCase(Packaging)])


if __name__ == "__main__":
    report.main()

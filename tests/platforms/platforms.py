#!/usr/bin/env python3
"""The checks behind the table of platforms in docs/compatibility.md. `./dev platforms` builds build/ and build-arm64/ first.

usage: platforms.py arm64|musl|macos...
"""

import sys
import unittest

import macos
import musl
from commands import ROOT, WORK, install_foreign_node, node_on_host, run

sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

UNIT, CONFORMANCE = "tests/unit/unit_tests", "tests/conformance/conformance_tests"
LIMIT = 1800  # seconds; catches a hang, also under emulation on a busy machine
NODE_PROGRAM = """
const client = new (require(process.argv[1]).Client)({ nodes: process.argv[2], totalShards: 16, timeout: 60000 });
client.put('key', process.arch).then(() => client.get('key', { encoding: 'utf8' })).then(console.log);
"""


class Suites:
    """For a platform whose programs are in `folder`, and run with `emulator`."""

    emulator = ()

    def passes(self, program, *arguments, **variables):
        said = run(*self.emulator, self.folder / program, *arguments, timeout=LIMIT, **variables)
        counts = said.splitlines()[-1]
        print(f"{type(self).__name__.lower()}, {program}: {counts}", flush=True)
        self.assertRegex(counts, r"^[1-9]\d+ passed, 0 failed")

    def test_unit(self):
        """the unit tests pass, with the hash vectors"""
        self.passes(UNIT, "~[slow]~[.]")

    def test_conformance(self):
        """the conformance list passes against a node on the host"""
        with node_on_host() as address:
            self.passes(CONFORMANCE, NORIKV_TEST_NODES=address, NORIKV_TEST_SHARDS="16", NORIKV_TEST_PROFILE="norikv",
                        NORIKV_TEST_DISPOSABLE="1", NORIKV_TEST_TRANSPORT="h2")


class Arm64(Suites, unittest.TestCase):
    folder = ROOT / "build-arm64"
    sysroot = folder / "libraries" / "sysroot"
    emulator = ("qemu-aarch64", "-cpu", "cortex-a72", "-L", sysroot)

    def test_node(self):
        """Node for arm64 puts and gets with the package"""
        package = WORK / "package"
        run(sys.executable, ROOT / "node" / "package.py", package, self.folder / "node" / "norikv_node.node")
        node = install_foreign_node(WORK / "node-arm64", "linux-arm64") / "node"  # Debian's Node is too old.
        with node_on_host() as address:
            said = run(*self.emulator, node, "-e", NODE_PROGRAM, package, address, timeout=LIMIT)
        self.assertIn("arm64", said.splitlines())


class Musl(Suites, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = musl.build(UNIT, CONFORMANCE)

    def test_static(self):
        """the programs load no library"""
        self.assertNotIn("NEEDED", run("readelf", "--dynamic", self.folder / CONFORMANCE))


class Macos(unittest.TestCase):
    def test_compiles(self):
        """the libraries, the command, the examples and the add-on compile"""
        errors = macos.compile_all()
        self.assertGreater(len(errors), 20)
        if any(errors):
            self.fail("\n".join(filter(None, errors)))


if __name__ == "__main__":
    sys.argv[1:] = [name.capitalize() for name in sys.argv[1:]]
    report.main()

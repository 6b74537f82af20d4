#!/usr/bin/env python3
"""The checks behind docs/reference.md#windows, under Wine. `./dev platforms windows` builds build/ and build-windows/ first."""

import contextlib
import json
import re
import shutil
import sys
import tempfile
import time
import unittest
from pathlib import Path
from urllib.parse import quote

import wine
from commands import ROOT, node_on_host, run

sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

BUILD = ROOT / "build-windows"
ADDON = BUILD / "node" / "norikv_node.node"
APP = wine.HERE / "app"
CODE_SIGNING = bytes.fromhex("300a06082b06010505070303")  # a list with that one purpose, as DER
# The tests of these files start the command or a server.
NEED_POSIX = {"command.test.mjs", "confirmation.test.mjs", "lock.test.mjs", "outage.test.mjs", "server.test.mjs"}
# The flags of `norikv serve` for the files that ask `support.cluster` for more than its default.
CLUSTERS = {"client.test.mjs": (2, "--vectors"), "events.test.mjs": (2,)}
# It goes on writing until a write has failed and a later one has succeeded.
THROUGH_RESTART = """
import { Client } from 'norikv';
const client = new Client(process.argv[2], { timeout: 1000 });
for (const wanted of ['stored', 'failed', 'stored']) {
  while (await client.put('key', 'value').then(() => 'stored', () => 'failed') !== wanted);
  console.log(wanted);
}
"""
PUT = """
import { Client } from 'norikv';
console.log(await new Client(process.argv[2]).put('key', 'value').then(() => 'stored', (error) => error.message));
"""


def setUpModule():
    stack = contextlib.ExitStack()
    unittest.addModuleCleanup(stack.close)
    stack.enter_context(wine.session())


@contextlib.contextmanager
def secure_node():
    """Yields the address of a node with TLS, and the file of its self-signed certificate, whose path is not ASCII."""
    with tempfile.TemporaryDirectory(suffix="\u00f6\u6d77") as folder:
        certificate, key = Path(folder, "cert.pem"), Path(folder, "key.pem")
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj",
            "/CN=norikv", "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost", "-keyout", key, "-out", certificate)
        with node_on_host("--profile", "replicated", "--tls-cert", certificate, "--tls-key", key) as address:
            yield address, certificate


class Library(unittest.TestCase):
    def passes(self, program, *arguments, **variables):
        counts = wine.output_of(BUILD / "tests" / f"{program}_tests.exe", *arguments, **variables).splitlines()[-1]
        print(f"windows, {program}: {counts}", flush=True)
        self.assertRegex(counts, r"^[1-9]\d* passed, 0 failed")

    def test_unit(self):
        """the unit tests pass, with those of the core and the hash vectors"""
        self.passes("unit/unit", "~[slow]~[.]")

    def test_platform(self):
        """the tests of files, variables and addresses pass"""
        self.passes("platform/platform")

    def test_loop(self):
        """the tests of the event loop pass"""
        self.passes("loop/loop")

    def test_conformance(self):
        """the conformance list passes against a node on the host"""
        with node_on_host() as address:
            self.passes("conformance/conformance", NORIKV_TEST_NODES=address, NORIKV_TEST_SHARDS="16",
                        NORIKV_TEST_PROFILE="norikv", NORIKV_TEST_DISPOSABLE="1", NORIKV_TEST_TRANSPORT="h2")


class Authorities(unittest.TestCase):
    def setUp(self):
        self.address, self.certificate = self.enterContext(secure_node())

    def outcome(self, parameters="", **variables):
        url = f"norikvs://{self.address}?shards=16&timeout=5s{parameters}"
        return wine.output_of(BUILD / "tests" / "platform" / "put_and_get.exe", url, **variables).strip()

    def test_store(self):
        """an authority of the system is trusted, unless it is distrusted or for another purpose"""
        untrusted = "not signed by an authority of the system"
        self.assertIn(untrusted, self.outcome())
        with wine.in_store("Root", self.certificate):
            self.assertEqual(self.outcome(), "stored")
            with wine.in_store("Disallowed", self.certificate):
                self.assertIn(untrusted, self.outcome())
        with wine.in_store("Root", self.certificate, CODE_SIGNING):
            self.assertIn(untrusted, self.outcome())

    def test_files(self):
        """a URL and the environment can name files, and the node can have a name"""
        self.address = self.address.replace("127.0.0.1", "localhost")
        token = self.certificate.with_name("token")
        token.write_bytes(b"secret\r\n")
        self.assertEqual(self.outcome(f"&tls_ca={quote(wine.path(self.certificate))}&token_file={quote(wine.path(token))}"), "stored")
        self.assertEqual(self.outcome(SSL_CERT_FILE=wine.path(self.certificate)), "stored")
        shutil.copy(self.certificate, self.certificate.with_name("0123abcd.0"))
        self.assertEqual(self.outcome(SSL_CERT_DIR=rf"C:\missing;{wine.path(self.certificate.parent)}"), "stored")


class Node(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = wine.install_node()
        packed = run(sys.executable, ROOT / "node" / "package.py", wine.HERE / "package", ADDON).splitlines()[-1]
        shutil.rmtree(APP, ignore_errors=True)
        shutil.copytree(ROOT / "node" / "test", APP)
        (APP / "package.json").write_text("{}")
        wine.output_of(*cls.tool("npm"), "install", "--offline", "--no-audit", "--no-fund", wine.path(packed), cwd=APP)

    @classmethod
    def tool(cls, name):
        return cls.node, wine.path(wine.NODE / "node_modules" / "npm" / "bin" / f"{name}-cli.js")

    def test_imports(self):
        """the add-on needs no DLL but those of Windows, and has no libuv of its own"""
        imports = run(BUILD / "libraries" / "gcc" / "bin" / "x86_64-w64-mingw32-objdump", "--private-headers", ADDON)
        allowed = {"advapi32.dll", "crypt32.dll", "kernel32.dll", "user32.dll", "ws2_32.dll"}
        names = {name.lower() for name in re.findall(r"DLL Name: (\S+)", imports)}
        self.assertEqual({name for name in names - allowed if not name.startswith("api-ms-win-crt-")}, {"node.exe"})
        self.assertIn("uv_poll_start", imports)
        self.assertNotIn("PostQueuedCompletionStatus", imports)

    def test_suite(self):
        """those of Node's tests pass that need only an address"""
        for file in sorted(file.name for file in APP.glob("*.test.mjs") if file.name not in NEED_POSIX):
            count, *flags = CLUSTERS.get(file, (1,))
            with (self.subTest(file), node_on_host("--profile", "replicated", *flags, nodes=count) as nodes,
                  secure_node() as (secure, certificate)):
                given = json.dumps({"nodes": nodes, "secure": secure, "ca": certificate.read_text(), "totalShards": 16})
                code, said = wine.ended(self.node, "--test-reporter=tap", file, cwd=APP, NORIKV_TEST_CLUSTERS=given)
                counts = ", ".join(re.findall(r"^# ((?:pass|fail|skipped) \d+)$", said, re.MULTILINE))
                print(f"windows, {file}: {counts}", flush=True)
                self.assertEqual(code, 0, said)
                self.assertRegex(counts, r"^pass [1-9]\d*, fail 0")

    def test_restart(self):
        """a program goes on after a restart of the node, and ends by itself"""
        def wait_for(text):
            end = time.monotonic() + 120
            while output() != text and time.monotonic() < end:
                time.sleep(0.1)
            self.assertEqual(output(), text)

        (APP / "restart.mjs").write_text(THROUGH_RESTART)
        with node_on_host() as address:
            process, output = self.enterContext(wine.started(self.node, "restart.mjs", address, cwd=APP))
            wait_for("stored\n")
        wait_for("stored\nfailed\n")
        with node_on_host(port=address.split(":")[1]):
            wait_for("stored\nfailed\nstored\n")
            self.assertEqual(process.wait(60), 0)

    def test_authorities(self):
        """the client trusts the authorities of Node, and not those of the system's store"""
        address, certificate = self.enterContext(secure_node())
        (APP / "put.mjs").write_text(PUT)
        command = self.node, "put.mjs", f"norikvs://{address}"
        self.assertEqual(wine.output_of(*command, cwd=APP, NODE_EXTRA_CA_CERTS=wine.path(shutil.copy(certificate, APP))), "stored\n")
        with wine.in_store("Root", certificate):
            self.assertIn("not signed by", wine.output_of(*command, cwd=APP))

    def test_command(self):
        """npx norikv says how to reach a server"""
        # All of npm's batch files jump to a missing label, and rely on cmd.exe to finish that line. Wine's stops there.
        batch = APP / "node_modules" / ".bin" / "norikv.cmd"
        batch.write_bytes(batch.read_bytes().replace(b"goto #_undefined_# 2>NUL || ", b""))
        code, said = wine.ended(*self.tool("npx"), "--offline", "norikv", "serve", cwd=APP, WINEPATH=wine.path(wine.NODE))
        self.assertRegex(said, "the command does not run on Windows.* WSL .* container")
        self.assertNotEqual(code, 0)


if __name__ == "__main__":
    report.main()

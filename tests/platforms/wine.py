"""Runs programs for Windows under Wine, in a prefix that belongs to the tests."""

import contextlib
import hashlib
import os
import shutil
import ssl
import struct
import subprocess
import tempfile

from commands import WORK, install_foreign_node, run

HERE = WORK / "windows"
NODE = HERE / "node"
# Node 26 does not start under Debian 12's Wine 8. So Wine comes from Debian 13, and runs with the /usr of that system.
DEBIAN = HERE / "debian"
IN_DEBIAN = ["bwrap", "--die-with-parent", "--dev-bind", "/", "/", "--ro-bind", DEBIAN / "usr", "/usr"]
WINE, WINESERVER = [*IN_DEBIAN, "/usr/lib/wine/wine64"], [*IN_DEBIAN, "/usr/lib/wine/wineserver64"]
# Without Wine's offer to download .NET and a browser, its entries in the user's menu, and the user's display and proxies.
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.upper().endswith(("DISPLAY", "_PROXY")) and not name.startswith(("SSL_CERT_", "GRPC_", "NORIKV_"))} | {
    "WINEPREFIX": str(HERE / "prefix"), "WINEDEBUG": "-all", "WINEDLLOVERRIDES": "mscoree,mshtml,winemenubuilder.exe,winedbg.exe=",
    "LC_ALL": "C.UTF-8"}
LIMIT = 1200  # seconds; catches a hang


def install_wine() -> None:
    zlib = DEBIAN / "usr/lib/x86_64-linux-gnu/wine/x86_64-windows/zlib1.dll"
    if zlib.exists():
        return
    shutil.rmtree(DEBIAN, ignore_errors=True)
    HERE.mkdir(parents=True, exist_ok=True)
    # Wine needs the locale in libc-bin for names of files that are not ASCII.
    run("mmdebstrap", "--mode=chrootless", "--variant=extract", "--include=wine64,libc-bin", "trixie", DEBIAN)
    # Extracting needs no root, but skips the package's script. That copies this DLL, with Wine's signature in its header.
    dll = bytearray((DEBIAN / "usr/x86_64-w64-mingw32/lib/zlib1.dll").read_bytes())
    dll[64:96] = b"Wine builtin DLL".ljust(32, b"\0")
    zlib.write_bytes(dll)


def path(file):
    return "Z:" + str(file).replace("/", "\\")


@contextlib.contextmanager
def started(*command, cwd=HERE, **variables):
    """Yields the process, and a function that returns its output so far. Node can't write to a pipe of the host."""
    with tempfile.TemporaryFile() as log, subprocess.Popen([*WINE, *command], cwd=cwd, env=ENVIRONMENT | variables,
                                                           stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:
        try:
            yield process, lambda: os.pread(log.fileno(), 1 << 24, 0).decode(errors="replace").replace("\r\n", "\n")
        finally:
            process.kill()


def ended(*command, **settings):
    """Returns the exit code and the output."""
    with started(*command, **settings) as (process, output):
        return process.wait(LIMIT), output()


def output_of(*command, **settings):
    """For a program that must succeed."""
    code, output = ended(*command, **settings)
    if code != 0:
        raise AssertionError(f"{' '.join(map(str, command))} ended with {code}:\n{output[-8000:]}")
    return output


@contextlib.contextmanager
def session():
    """Keeps the prefix's server running, because it takes seconds to start, and then ends it with all its programs."""
    install_wine()
    (HERE / "prefix").mkdir(exist_ok=True)
    quiet = {"env": ENVIRONMENT, "stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    subprocess.run([*WINESERVER, "--persistent"], check=False, **quiet)  # it fails if one is running
    try:
        output_of("winecfg", "-v", "win10")
        yield
    finally:
        subprocess.run([*WINESERVER, "--kill"], check=False, **quiet)


def install_node():
    """Returns node.exe."""
    if not (NODE / "node.exe").exists():
        shutil.copy(install_foreign_node(NODE, "win-x64", "npm") / "node.exe", NODE)
    return NODE / "node.exe"


@contextlib.contextmanager
def in_store(store, certificate, purposes=None):
    """Puts a PEM file into a certificate store of the prefix. `purposes` is the DER of a list that limits its use."""
    der = ssl.PEM_cert_to_DER_cert(certificate.read_text())
    # Wine deletes from the machine's store all roots that the host does not have, so this is the user's store.
    key = rf"HKCU\Software\Microsoft\SystemCertificates\{store}\Certificates\{hashlib.sha1(der).hexdigest().upper()}"
    # The numbers are CERT_ENHKEY_USAGE_PROP_ID and CERT_CERT_PROP_ID of wincrypt.h.
    properties = [(9, purposes), (32, der)]
    blob = b"".join(struct.pack("<III", number, 1, len(value)) + value for number, value in properties if value)
    output_of("reg", "add", key, "/v", "Blob", "/t", "REG_BINARY", "/d", blob.hex(), "/f")
    try:
        yield
    finally:
        output_of("reg", "delete", key, "/f")

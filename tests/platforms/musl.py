"""A static build with musl and libc++. norikv is a subproject, and its wraps build every library that it links."""

import configparser
import hashlib
import platform
import shutil

from commands import ROOT, WORK, install_tools, library_headers, link, run, write

HERE = WORK / "musl"
PROJECT = HERE / "project"
# The sources come from Debian 12, so that the check needs no host but the package mirror.
SOURCE_PACKAGES = {"fmt": "fmtlib", "libuv": "libuv1", "nghttp2": "nghttp2", "openssl": "openssl", "protobuf": "protobuf",
                   "xxhash": "xxhash", "zlib": "zlib"}
OPENSSL_UNUSED = ("asm aria bf blake2 camellia cast cmp cms comp ct des dsa dtls ec2m engine idea legacy md4 rc2 rc4 rmd160 seed "
                  "sm2 sm3 sm4 srp ts whirlpool")


def apt(*command):
    return run(ROOT / "node" / "private_apt.sh", HERE / "apt", "source", *command, cwd=HERE)


def download(package):
    """The upstream archive of the newest version that the mirror has."""
    failure = AssertionError(f"there is no source package {package}")
    for line in reversed(apt("apt-cache", "madison", package).splitlines()):
        try:
            apt("apt-get", "source", "--download-only", "--tar-only", f"{package}={line.split('|')[1].strip()}")
            return next(file for file in HERE.glob(f"{package}_*.orig.tar.*") if file.suffix != ".asc")
        except AssertionError as error:
            failure = error
    raise failure


def unpack_wraps():
    updated = False
    for name, package in SOURCE_PACKAGES.items():
        wrap = configparser.ConfigParser()
        wrap.read(ROOT / "subprojects" / f"{name}.wrap")
        folder = PROJECT / "subprojects" / wrap["wrap-file"]["directory"]
        if not (folder / "meson.build").exists():
            if not updated:
                apt("apt-get", "update")
                updated = True
            archive = download(package)
            pinned = hashlib.sha256(archive.read_bytes()).hexdigest() == wrap["wrap-file"]["source_hash"]
            print(f"{name}: {archive.name}, {'which is' if pinned else 'in place of'} the pinned archive", flush=True)
            folder.mkdir(exist_ok=True)
            run("tar", "-xf", archive, "-C", folder, "--strip-components=1")
        shutil.copytree(ROOT / "subprojects" / "packagefiles" / name, folder, dirs_exist_ok=True)


def cross_file(zig):
    cpu = platform.machine()
    # Without optimisation Zig would add debug information and a sanitizer.
    flags = ["-target", f"{cpu}-linux-musl", "-g0", "-fno-sanitize=undefined"]
    headers = library_headers(HERE / "include", "catch2", "tl")
    write(HERE / "pkgconfig" / "catch2.pc", "Name: Catch2\nDescription: headers\nVersion: " + run("pkg-config", "--modversion", "catch2"))
    write(HERE / "cross.ini", f"""[binaries]
c = {[str(zig), "cc", *flags]}
cpp = {[str(zig), "c++", *flags, f"-isystem{headers}"]}
ar = 'ar'
pkg-config = 'pkg-config'
[properties]
pkg_config_libdir = '{HERE / "pkgconfig"}'
[host_machine]
system = 'linux'
cpu_family = '{cpu}'
cpu = '{cpu}'
endian = 'little'
""")
    return HERE / "cross.ini"


def build(*targets):
    """Builds targets of norikv, and returns its build folder."""
    zig, meson = install_tools()
    write(PROJECT / "meson.build", "project('musl', 'c', 'cpp', default_options: ['cpp_std=c++20'])\nsubproject('norikv')\n")
    link(PROJECT / "subprojects" / "norikv", ROOT)
    unpack_wraps()
    cross, out = cross_file(zig), HERE / "build"
    if not (out / "build.ninja").exists():
        run(meson, "setup", out, PROJECT, "--cross-file", cross, "--wrap-mode=nodownload", "-Doptimization=0", "-Ddebug=false",
            "-Ddefault_library=static", "-Dnorikv:grpc=disabled", "-Dnorikv:tests=enabled",
            "-Dopenssl:configure=" + ",".join(f"no-{part}" for part in OPENSSL_UNUSED.split()))
    run("ninja", "-C", out, *(f"subprojects/norikv/{target}" for target in targets))
    return out / "subprojects" / "norikv"

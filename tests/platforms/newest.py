"""Configures build-newest/build with the newest compiler and libraries that conda-forge can install together.

`./dev platforms newest` calls it, and then runs the tests there.
"""

import json
import shutil
from pathlib import Path

from commands import ROOT, run, write

HERE = ROOT / "build-newest"
PREFIX = HERE / "libraries"
# The pkgconf of Debian 12 takes minutes to resolve the dependencies of newer versions of gRPC.
PACKAGES = ("gxx_linux-64 pkgconf libgrpc libprotobuf libnghttp2 libuv openssl zlib fmt xxhash cpp-expected catch2 cli11 "
            "nlohmann_json prometheus-cpp").split()


def installed() -> dict[str, str]:
    records = (json.loads(path.read_text()) for path in (PREFIX / "conda-meta").glob("*.json"))
    return {record["name"]: record["version"] for record in records}


def install() -> str:
    """Installs or updates the packages, and returns their versions."""
    command = "update"
    if not installed().keys() >= set(PACKAGES):
        command = "create"
        shutil.rmtree(PREFIX, ignore_errors=True)
    run("micromamba", command, "--yes", "--quiet", "--prefix", PREFIX, "--override-channels", "--channel", "conda-forge",
        *PACKAGES)
    versions = installed()
    return ", ".join(f"{name} {versions[name]}" for name in PACKAGES)


def native_file() -> Path:
    tool = f"{PREFIX}/bin/x86_64-conda-linux-gnu"
    compiler = (["ccache"] if shutil.which("ccache") else []) + [f"{tool}-g++"]
    write(HERE / "native.ini", f"""[binaries]
cpp = {compiler}
ar = '{tool}-ar'
pkgconfig = '{PREFIX}/bin/pkgconf'
protoc = '{PREFIX}/bin/protoc'
grpc_cpp_plugin = '{PREFIX}/bin/grpc_cpp_plugin'
[properties]
pkg_config_libdir = ['{PREFIX}/lib/pkgconfig', '{PREFIX}/share/pkgconfig']
[built-in options]
cpp_args = ['-isystem', '{PREFIX}/include']
# This linker looks for an -rpath only under its own sysroot.
cpp_link_args = ['-L{PREFIX}/lib', '-Wl,-rpath,{PREFIX}/lib', '-Wl,-rpath-link,{PREFIX}/lib']
""")
    return HERE / "native.ini"


def configure() -> None:
    versions = install()
    print(f"newest: {versions}", flush=True)
    # Meson does not notice that a compiler, a library or a built-in option has changed.
    out, marker, native = HERE / "build", HERE / "versions", native_file()
    state = f"{versions}\n{native.read_text()}"
    if not (marker.exists() and marker.read_text() == state and (out / "build.ninja").exists()):
        shutil.rmtree(out, ignore_errors=True)
        # Without the add-on, because the system's Node loads the system's older C++ library.
        run("meson", "setup", out, "--native-file", native, "--wrap-mode=nofallback", "-Doptimization=0",
            "-Ddebug=false", "-Dh2=enabled", "-Dprometheus=enabled", "-Dnode=disabled", "-Dbenchmarks=disabled")
        write(marker, state)


if __name__ == "__main__":
    configure()

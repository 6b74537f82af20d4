"""Gives a parent project the sources of norikv's wraps, so that a check needs no host but Debian's mirror."""

import configparser
import hashlib
import shutil
from dataclasses import dataclass
from pathlib import Path

from commands import ROOT, WORK, run

CACHE = WORK / "archives"


@dataclass(frozen=True)
class DebianArchive:
    path: str  # in the pool of the mirror
    sha256: str = ""  # empty if this is the pinned archive; otherwise it is the same release, packed again


DEBIAN = {
    "abseil-cpp": DebianArchive("a/abseil/abseil_20260526.0.orig.tar.gz"),
    "c-ares": DebianArchive("c/c-ares/c-ares_1.34.9.orig.tar.gz"),
    "catch2": DebianArchive("c/catch2/catch2_3.7.1.orig.tar.gz"),
    "cli11": DebianArchive("c/cli11/cli11_2.6.1+ds.orig.tar.xz",
                           "fafd59a9fd365cbc22ae68e98d5bf51847c97229f9a7c9870f45ace2111b9dab"),
    "fmt": DebianArchive("f/fmtlib/fmtlib_12.2.0+ds1.orig.tar.xz",
                         "284916eb526c8cc9ae595bbe415e749688120b6f2369b965d6f00537051d265c"),
    "grpc": DebianArchive("g/grpc/grpc_1.51.1.orig.tar.gz"),
    "libuv": DebianArchive("libu/libuv1/libuv1_1.52.1.orig.tar.gz",
                           "b0d728e2f3cb0204ea09caa510cc9982c600ef6ca27612ee2f6298b8e19817d3"),
    "nghttp2": DebianArchive("n/nghttp2/nghttp2_1.70.0.orig.tar.gz"),
    "nlohmann_json": DebianArchive("n/nlohmann-json3/nlohmann-json3_3.12.0.really.3.12.0.really.3.12.0.orig.tar.gz",
                                   "4b92eb0c06d10683f7447ce9406cb97cd4b453be18d7279320f7b2f025c10187"),
    "openssl": DebianArchive("o/openssl/openssl_3.5.10.orig.tar.gz"),
    "protobuf": DebianArchive("p/protobuf/protobuf_3.21.12.orig.tar.gz"),
    "re2": DebianArchive("r/re2/re2_20240702.orig.tar.gz"),
    "tl-expected": DebianArchive("t/tl-expected/tl-expected_1.1.0.orig.tar.gz"),
    "xxhash": DebianArchive("x/xxhash/xxhash_0.8.3.orig.tar.gz"),
    "zlib": DebianArchive("z/zlib/zlib_1.3.dfsg+really1.3.2.orig.tar.gz",
                          "7b6903eb019983987b7112eccf90f1703f1c6c0e0cede36564bf611d19ca579d"),
}


def has_hash(file: Path, sha256: str) -> bool:
    return file.exists() and hashlib.sha256(file.read_bytes()).hexdigest() == sha256


def pools() -> list[str]:
    mirrors = set(run("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)").split())
    folders = {"debian": "pool/main", "debian-security": "pool/updates/main"}
    return [mirror + folder for mirror in sorted(mirrors) for name, folder in folders.items() if mirror.endswith(f"/{name}/")]


def download(path: str, sha256: str) -> Path | None:
    """Returns nothing if no mirror has the file, because Debian deletes a version some time after it has replaced it."""
    file = CACHE / Path(path).name
    if has_hash(file, sha256):
        return file
    CACHE.mkdir(parents=True, exist_ok=True)
    for pool in pools():
        try:
            run("/usr/lib/apt/apt-helper", "-o", "APT::Sandbox::User=", "download-file", f"{pool}/{path}", file, f"SHA256:{sha256}",
                LC_ALL="C")
            return file
        except AssertionError as error:
            if " 404 " not in str(error):
                raise
    return None


def provide(name: str, subprojects: Path, norikv: Path = ROOT) -> None:
    """Puts a pinned archive into Meson's package cache, so that the wrap file is tested too. Another one is unpacked."""
    parser = configparser.ConfigParser()
    parser.read(norikv / "subprojects" / f"{name}.wrap")
    wrap, debian = parser["wrap-file"], DEBIAN[name]
    folder = subprojects / wrap["directory"]
    cached = ROOT / "subprojects" / "packagecache" / wrap["source_filename"]
    archive = cached if has_hash(cached, wrap["source_hash"]) else download(debian.path, debian.sha256 or wrap["source_hash"])

    if archive is None:
        print(f"{name}: Debian's mirror lacks {debian.path}, so Meson downloads the pinned archive", flush=True)
    elif has_hash(archive, wrap["source_hash"]):
        (subprojects / "packagecache").mkdir(parents=True, exist_ok=True)
        shutil.copy(archive, subprojects / "packagecache" / wrap["source_filename"])
    else:
        print(f"{name}: {archive.name} stands in for the pinned archive {wrap['source_filename']}", flush=True)
        if not (folder / "meson.build").exists():
            folder.mkdir(parents=True, exist_ok=True)
            run("tar", "-xf", archive, "-C", folder, "--strip-components=1")
    # Meson copies our build files only when it unpacks an archive, so a folder from an earlier run may have older ones.
    if folder.exists() and "patch_directory" in wrap:
        shutil.copytree(norikv / "subprojects" / "packagefiles" / name, folder, dirs_exist_ok=True)

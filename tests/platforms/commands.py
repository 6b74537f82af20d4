"""What the checks of all platforms share."""

import contextlib
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "build-platforms"
# Zig is Clang with libc++, musl and the headers of macOS. Debian's Meson is too old to know its linker.
TOOLS = ["ziglang==0.17.1", "meson==1.13.1"]


def run(*command, cwd=ROOT, timeout=None, **variables):
    """Returns the output of a command that must succeed."""
    done = subprocess.run(command, cwd=cwd, env=os.environ | variables, check=False, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", timeout=timeout)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))} ended with {done.returncode}:\n{done.stdout[-8000:]}")
    return done.stdout


@contextlib.contextmanager
def node_on_host(*flags, nodes=1, port="0"):
    """Runs `norikv serve`, and yields the addresses of its nodes, with commas between them."""
    command = [ROOT / "build" / "src" / "cli" / "norikv", "serve", "--port", port, "--shards", "16", "--nodes", str(nodes), *flags]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as server:
        try:
            yield ",".join(server.stdout.readline().strip().removeprefix("listening ") for _ in range(nodes))
        finally:
            server.kill()


def write(path, text):
    """Keeps the time of a file that does not change, so that nothing is built again."""
    if not path.exists() or path.read_text() != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


def link(path, target):
    if not path.is_symlink():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.symlink_to(target)


def library_headers(folder, *names):
    """A folder with the installed headers of these libraries, and none of the system's C library."""
    for name in names:
        link(folder / name, Path("/usr/include") / name)
    return folder


def install_foreign_node(folder: Path, platform: str, *other_packages: str) -> Path:
    """Returns the folder with the program of Node for another system or processor."""
    # Without --force, npm refuses such a package.
    run("npm", "install", "--force", "--ignore-scripts", "--prefix", folder, f"node-{platform}@26", *other_packages)
    return folder / "node_modules" / f"node-{platform}" / "bin"


def install_tools():
    """Returns the programs zig and meson."""
    tools = WORK / "tools"
    if not (tools / "bin" / "pip").exists():
        run(sys.executable, "-m", "venv", tools)
    run(tools / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check", *TOOLS)
    os.environ["ZIG_GLOBAL_CACHE_DIR"] = os.environ["ZIG_LOCAL_CACHE_DIR"] = str(WORK / "zig-cache")
    return next(tools.glob("lib/*/site-packages/ziglang/zig")), tools / "bin" / "meson"

"""Builds today's code and a release, and compiles programs against either. Ninja decides what is stale."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# The user's NORIKV_URL or NORIKV_TEST_NODES must not lead these programs to a cluster that is in use.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("NORIKV_") or name == "NORIKV_TEST_TRANSPORT"}


def note(text: str) -> None:
    print(f"compare: {text}", file=sys.stderr, flush=True)


def output(*command: str | Path, cwd: Path = ROOT) -> str:
    return subprocess.check_output(command, cwd=cwd, text=True).strip()


def released_commits() -> list[str]:
    """The commits in the changelog's table of releases, newest first."""
    return re.findall(r"^\| \d+\.\d+\.\d+ \|.*`([0-9a-f]{7,40})`", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)


def has_package(name: str) -> bool:
    return subprocess.run(["pkg-config", "--exists", name], check=False).returncode == 0


class Tree:
    """The project's sources, with their build in build/."""

    def __init__(self, source: Path) -> None:
        self.source = source
        self.build = source / "build"

    def make(self, target: str) -> Path:
        output("ninja", "-C", self.build, target)
        return self.build / target

    def has_target(self, target: str) -> bool:
        """Whether the build is configured with it, and so has found its optional dependencies."""
        return f"\nbuild {target}: " in (self.build / "build.ninja").read_text()

    def command(self) -> Path:
        """Builds the command, and with it the libraries that it uses."""
        return self.make("src/cli/norikv")

    @property
    def version(self) -> str:
        return str(re.findall(r"version: '(.*?)'", (self.source / "meson.build").read_text())[0])


TODAY = Tree(ROOT)


class Release(Tree):
    """A commit of the history, unpacked under build-compare/."""

    def __init__(self, commit: str) -> None:
        self.commit = output("git", "rev-parse", "--verify", commit + "^{commit}")
        self.folder = ROOT / "build-compare" / self.commit[:8]
        super().__init__(self.folder / "source")
        if not self.source.exists():
            unpacked = self.folder / "unpacking"
            unpacked.mkdir(parents=True, exist_ok=True)
            archive = subprocess.check_output(["git", "archive", self.commit], cwd=ROOT)
            subprocess.run(["tar", "-x"], input=archive, cwd=unpacked, check=True)
            unpacked.rename(self.source)

    def make(self, target: str) -> Path:
        if not (self.build / "build.ninja").exists():
            note(f"building {self.version}, which takes minutes the first time")
            as_today = re.findall(r"-Dcpp_args=\S+", (TODAY.build / ".dev-arguments").read_text())
            unused = [f"-D{name}=disabled" for name in ("testing", "tests", "examples", "benchmarks", "prometheus", "node")]
            output("meson", "setup", "build", *as_today, *unused, cwd=self.source)
        return super().make(target)

    def log(self, name: str) -> Path:
        (self.folder / "logs").mkdir(exist_ok=True)
        return self.folder / "logs" / (re.sub(r"[^\w.]+", "-", name) + ".log")


class Programs:
    """Programs in one folder that use the public headers and the shared libraries of a tree. They are not optimised."""

    def __init__(self, folder: Path, tree: Tree, packages: list[str], flags: list[str]) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder = folder
        self.objects: dict[Path, str] = {}
        libraries = tree.build / "src" / "package"
        compiler = re.findall(r"rule cpp_COMPILER\n command = (.*?) \$ARGS", (tree.build / "build.ninja").read_text())[0]
        compile_flags = shlex.join([f"-I{tree.source / 'include'}", *flags]) + " " + output("pkg-config", "--cflags", *packages)
        link_flags = shlex.join([f"-L{libraries}", f"-Wl,-rpath,{libraries}"]) + " " + output("pkg-config", "--libs", *packages)
        self.lines = ["rule compile", f"  command = {compiler} -std=c++20 {compile_flags} -MMD -MF $out.d -c $in -o $out",
                      "  depfile = $out.d",
                      # The version is part of a library's name, so a new version must change the command.
                      "rule link", f"  command = {compiler} $in -o $out -pthread $libraries {link_flags} # {tree.version}"]

    def unit(self, name: str, sources: list[Path]) -> Path:
        """One source that includes all these, because most of the compiler's time goes into their common headers."""
        unit = self.folder / f"{name}.cpp"
        text = "".join(f'#include "{os.path.relpath(source, self.folder)}"\n' for source in sources)
        if not unit.exists() or unit.read_text() != text:
            unit.write_text(text)
        return unit

    def add(self, name: str, sources: list[Path], libraries: str) -> Path:
        for source in sources:
            if source not in self.objects:
                self.objects[source] = f"{source.parent.name}-{source.stem}.o"
                self.lines.append(f"build {self.objects[source]}: compile {os.path.relpath(source, self.folder)}")
        self.lines += [f"build {name}: link {' '.join(self.objects[source] for source in sources)}", f"  libraries = {libraries}"]
        return self.folder / name

    def make(self) -> None:
        (self.folder / "build.ninja").write_text("\n".join(self.lines) + "\n")
        output("ninja", "-C", self.folder, "-k", "0")

"""Runs a release's examples and its tests of the public API, of the command and of Node against today's code."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from builds import ENVIRONMENT, ROOT, TODAY, Programs, Release, has_package, note, output
from findings import Finding, reason_for

# The folders of tests/ that test the public API, by the program that they are linked into.
FOLDERS = {"client": ["client", "connect", "url"], "conformance": ["conformance"], "public": ["public", "prometheus"]}
HELPERS = ["tests/support/allocations.cpp", "tests/support/certificates.cpp", "tests/support/paths.cpp", "tests/client/process.cpp",
           "tests/transport/raw_peer.cpp", "tests/transport/scripted_server.cpp", "src/testing/port.cpp",
           "src/testing/server/rpc_server.cpp"]
PACKAGES = ["libuv", "fmt", "catch2", "grpc++", "prometheus-cpp-core", "openssl", "libnghttp2", "zlib", "protobuf", "libxxhash"]
EXAMPLE_PACKAGES = {"metrics": ["prometheus-cpp-pull"], "glib_loop": ["glib-2.0"],
                    "tracing": ["opentelemetry_trace", "opentelemetry_exporter_ostream_span"]}
LIBRARIES = "-lnorikv-prometheus -lnorikv-testing -lnorikv"
# These files also call a few internal functions, which only the static libraries of the layers have.
WITH_INTERNALS = ["client/silence_test.cpp", "client/tls_test.cpp", "client/validation_test.cpp", "url/parse_test.cpp"]
# The cases with each of these tags need a process of their own, because gRPC starts only once in a process.
SEPARATE_TAGS = {"signals_test.cpp": ["[client]", "[cluster]"]}

# How each kind of program names what has failed.
CATCH = r"^-{79}\n((?:.+\n)+?)-{79}\n(?:(?!-{79}).*\n)*?.*FAILED:"
UNITTEST = r"^(?:FAIL|ERROR): \w+ \((.*?)\)"
TAP = r"^not ok \d+ - (.*)"
COMPILER = r"([^/\s]*: (?:(?:fatal )?error|undefined reference).*)"

# Several times what the longest suite takes, in seconds.
PATIENCE = 600


@dataclass
class Suite:
    name: str
    command: list[str | Path]
    failure: str
    folder: Path
    variables: dict[str, str] = field(default_factory=dict)

    def run(self, log: Path) -> list[Finding]:
        with log.open("w") as file:
            # `timeout` also ends the servers that a suite has started.
            code = subprocess.call(["timeout", "--signal=KILL", str(PATIENCE), *self.command], cwd=self.folder,
                                   env=ENVIRONMENT | self.variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        if code == 0:
            return []
        failed = {" ".join(name.split()) for name in re.findall(self.failure, log.read_text(errors="replace"), re.MULTILINE)}
        if code < 0 or not failed:
            failed.add(f"ended with code {code}")
        return [Finding("programs", self.name, name) for name in sorted(failed)]


def add_examples(release: Release, programs: Programs) -> Suite:
    folder = release.source / "examples"
    sources = {source.stem: source for source in sorted(folder.glob("*.cpp"))}
    if (folder / "guide").exists():
        sources |= {"collector": folder / "guide/main.cpp", "collector_test": folder / "guide/collector_test.cpp"}
    for name, source in sources.items():
        if all(map(has_package, EXAMPLE_PACKAGES.get(name, []))):
            programs.add("norikv-demo" if name == "demo" else f"example_{name}", [source], LIBRARIES)
        else:
            note(f"the example {name} is left out: it needs {' and '.join(EXAMPLE_PACKAGES[name])}")
    script = "tests/examples/examples.py"
    return Suite(script, [sys.executable, script, programs.folder, TODAY.command()], UNITTEST, release.source)


def test_files(tests: Path) -> dict[str, list[Path]]:
    """By the program that they are linked into."""
    files = {"internals": [tests / name for name in WITH_INTERNALS]}
    for program, folders in FOLDERS.items():
        in_folders = {file for folder in folders for file in (tests / folder).glob("*_test.cpp")}
        files[program] = sorted(in_folders.difference(files["internals"]))
    return files


def cpp_suites(release: Release) -> tuple[list[Suite], list[Finding]]:
    """The examples and a suite for each file of tests; and the findings about what can't be compiled."""
    TODAY.make(f"src/package/libnorikv-prometheus.so.{TODAY.version}")
    source, tests = release.source, release.source / "tests"
    packages = PACKAGES + [name for names in EXAMPLE_PACKAGES.values() for name in names if has_package(name)]
    metrics = next(page for page in ("docs/metrics-reference.md", "docs/metrics.md") if (source / page).exists())
    flags = [f"-I{tests}", f"-I{source / 'src'}", "-DNORIKV_WITH_TESTING", '-DNORIKV_TEST_DATA="tests/data"',
             '-DNORIKV_DESCRIPTORS=""', f'-DNORIKV_METRICS_DOCUMENT="{metrics}"']
    programs = Programs(release.folder / "programs", TODAY, packages, flags)
    common = [tests / "support/main.cpp", programs.unit("helpers", [source / name for name in HELPERS])]
    suites, found = [add_examples(release, programs)], []
    layers = shlex.join(str(file) for folder in ("src", "proto") for file in sorted((TODAY.build / folder).rglob("*.a")))
    platform = shlex.quote(str(TODAY.build / "src/platform/libnorikv_platform.a"))  # for rpc_server.cpp among the helpers
    for program, files in test_files(tests).items():
        sources = [tests / "conformance/endpoint.cpp"] if program == "conformance" else []
        libraries = f"-Wl,--start-group {layers} -Wl,--end-group" if program == "internals" else platform
        for file in files:
            name = str(file.relative_to(source))
            left_out = Finding("programs", name, "not run")
            if reason_for(left_out, release.version):
                found.append(left_out)
            else:
                sources.append(file)
                for tag in SEPARATE_TAGS.get(file.name, [""]):
                    command = [programs.folder / program, "--filenames-as-tags", f"[#{file.stem}]{tag}~[.]"]
                    suites.append(Suite(name + tag, command, CATCH, source))
        programs.add(program, [programs.unit(program, sources), *common], f"{LIBRARIES} {libraries}")
        (programs.folder / program).unlink(missing_ok=True)  # Ninja does not see whether the layers have changed.
    try:
        programs.make()
    except subprocess.CalledProcessError as error:
        release.log("compiler").write_text(error.stdout)
        errors = re.findall(COMPILER, error.stdout) or [str(error)]
        return [], found + [Finding("programs", "C++ does not compile, and is not run", text) for text in errors]
    return suites, found


def command_suites(release: Release) -> list[Suite]:
    scripts = {"tests/cli/end_to_end.py": [release.source / "tests/data"], "tests/cli/many_keys.py": []}
    return [Suite(script, [sys.executable, script, TODAY.command(), *more], UNITTEST, release.source) for script, more in scripts.items()]


def node_suites(release: Release) -> list[Suite]:
    """Installs today's package beside the release's tests."""
    package, app = release.folder.parent / "package", release.folder / "app"
    packed = output(sys.executable, ROOT / "node/package.py", package, TODAY.make("node/norikv_node.node"))
    shutil.rmtree(app, ignore_errors=True)
    shutil.copytree(release.source / "node/test", app)
    (app / "package.json").write_text("{}")
    output("npm", "install", "--offline", "--no-audit", "--no-fund", "--silent", packed, cwd=app)
    folders = [app / "node_modules/.bin", TODAY.command().parent, package / "node_modules/.bin", os.environ["PATH"]]
    variables = {"PATH": os.pathsep.join(map(str, folders))}
    types: list[str | Path] = ["tsc", "--noEmit", "--strict", "--exactOptionalPropertyTypes", "--skipDefaultLibCheck", "--module", "node16",
                              "--target", "es2022", "--lib", "es2022,esnext.disposable", "--typeRoots", package / "node_modules/@types"]
    tests = [Suite(f"node/test/{file.name}", ["node", "--test-reporter=tap", file], TAP, app, variables) for file in sorted(app.glob("*.test.mjs"))]
    return [*tests, Suite("node/test/*.mts", [*types, *app.glob("*.mts")], COMPILER, app, variables)]


def compare(release: Release) -> list[Finding]:
    note(f"programs: compiling those of {release.version}")
    suites = command_suites(release)
    if shutil.which("node"):
        suites += node_suites(release)
    else:
        note("the tests of Node are left out: it is not installed")
    compiled, found = cpp_suites(release)
    suites += compiled
    note(f"programs: running {len(suites)} suites")
    with ThreadPoolExecutor((os.cpu_count() or 1) + 4) as pool:  # They mostly wait.
        results = list(pool.map(lambda suite: suite.run(release.log(suite.name)), suites))
    for suite, failed in zip(suites, results):
        if all(reason_for(finding, release.version) for finding in failed):
            found += failed
        else:
            # A released test that depends on the machine's load can't be corrected any more.
            note(f"programs: {suite.name} has failed, and runs again alone; see {release.log(suite.name)}")
            found += suite.run(release.log(suite.name + " alone"))
    return found

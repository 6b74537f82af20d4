"""Runs a release's examples and documented snippets against today's code, after the steps of upgrade.py.

The release's own tests of these programs judge them.
"""

import os
import re
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

import upgrade
from builds import ENVIRONMENT, ROOT, TODAY, Programs, Release, has_package, note, output
from findings import Finding

EXAMPLE_PACKAGES = {"metrics": ["prometheus-cpp-pull"], "glib_loop": ["glib-2.0"],
                    "tracing": ["opentelemetry_trace", "opentelemetry_exporter_ostream_span"]}
LIBRARIES = "-lnorikv-testing -lnorikv"
QUOTED_CASE = """
TEST_CASE("Test {number} of docs/testing.md passes") {{
  using namespace std::chrono_literals;
  auto cluster = norikv::testing::Cluster::start().value();
  norikv::ClientOptions options = cluster.client_options();
{body}}}
"""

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


def add_examples(source: Path, programs: Programs) -> list[Suite]:
    for file in sorted(source.glob("examples/*.cpp")):
        name, libraries = file.stem, LIBRARIES
        if not all(map(has_package, EXAMPLE_PACKAGES.get(name, []))):
            note(f"the example {name} is left out: it needs {' and '.join(EXAMPLE_PACKAGES[name])}")
            continue
        if name == "metrics":
            TODAY.make(f"src/package/libnorikv-prometheus.so.{TODAY.version}")
            libraries = f"-lnorikv-prometheus {LIBRARIES}"
        programs.add("examples/norikv-demo" if name == "demo" else f"examples/example_{name}", [file], libraries)
    command: list[str | Path] = [sys.executable, "tests/examples/examples.py", programs.folder / "examples", TODAY.command()]
    return [Suite("examples", command, UNITTEST, source)]


def add_http_service(source: Path, programs: Programs) -> list[Suite]:
    if not TODAY.has_target("examples/example_http_service"):
        note("the example http_service is left out: it needs llhttp or http-parser")
        return []
    folder = source / "examples/http_service"
    mains = {"examples/example_http_service": folder / "main.cpp", "service_test": folder / "service_test.cpp",
             "tests/examples/throwing_service": source / "tests/examples/throwing_service.cpp"}
    parts = programs.unit("http_service", sorted(set(folder.glob("*.cpp")).difference(mains.values())))
    for name, main in mains.items():
        programs.add(name, [main, parts], LIBRARIES if has_package("libllhttp") else f"{LIBRARIES} -lhttp_parser")
    # The script looks for these programs and for the command at their places in a build.
    (programs.folder / "src").unlink(missing_ok=True)
    (programs.folder / "src").symlink_to(TODAY.build / "src")
    script: list[str | Path] = [sys.executable, "tests/examples/http_service_test.py"]
    return [Suite("HTTP service", script, UNITTEST, source, {"NORIKV_TEST_BUILD": str(programs.folder)}),
            Suite("handlers of the HTTP service", [programs.folder / "service_test"], CATCH, source)]


def add_recipes(source: Path, programs: Programs) -> list[Suite]:
    """The example of a project with tests, whose main function also runs the cases that the manual quotes."""
    # This page quotes the body of a test whose file also uses internals.
    bodies = re.findall(r"^<!-- tests/client/\S+ -->\n```cpp\n(.*?)^```", (source / "docs/testing.md").read_text(encoding="utf-8"),
                        re.MULTILINE | re.DOTALL)
    quoted = source / "tests/examples/quoted_test.cpp"
    cases = [QUOTED_CASE.format(number=number, body=body) for number, body in enumerate(bodies, 1)]
    quoted.write_text("".join(['#include "recipes_test.cpp"\n', *cases]), encoding="utf-8")
    files = [*sorted(source.glob("examples/testing-project/*.cpp")), quoted]
    if TODAY.has_target("tests/examples/asio_adapter_test"):
        files.append(source / "tests/examples/asio_adapter_test.cpp")
    else:
        note("the adapter for Asio is left out: it needs an Asio that has coroutines with this compiler")
    return [Suite("recipes", [programs.add("recipes", files, LIBRARIES)], CATCH, source)]


def compiled_suites(release: Release, source: Path) -> tuple[list[Suite], list[Finding]]:
    """The suites that need compiled programs, or else the compiler's errors."""
    optional = ["catch2-with-main", "libllhttp", *(name for names in EXAMPLE_PACKAGES.values() for name in names)]
    packages = ["libuv", "catch2", *filter(has_package, optional)]
    flags = [f"-I{source / 'tests'}"]
    if "libllhttp" in packages:
        flags.append("-DWITH_LLHTTP")
    if "catch2-with-main" not in packages:
        flags.append("-DCATCH2_IS_A_HEADER")
    programs = Programs(release.folder / "programs", TODAY, packages, flags)
    suites = add_examples(source, programs) + add_http_service(source, programs) + add_recipes(source, programs)
    try:
        programs.make()
    except subprocess.CalledProcessError as error:
        release.log("compiler").write_text(error.stdout)
        errors = re.findall(COMPILER, error.stdout) or [str(error)]
        return [], [Finding("programs", "the examples do not compile, and are not run", text) for text in errors]
    return suites, []


def snippets_suite(source: Path) -> Suite:
    """Compiles the C++ snippets that are not quoted from a file. The script takes the headers from its own tree."""
    for name in ("include", "subprojects"):
        (source / name).symlink_to(TODAY.source / name)
    cases = ["Snippets.test_readme", "Snippets.test_compiled"]
    return Suite("C++ snippets", [sys.executable, "tests/examples/documents.py", *cases], COMPILER, source)


def node_suites(release: Release, source: Path) -> list[Suite]:
    """Installs today's package beside the release's tests, with the release's README, from which they take the programs."""
    package, app = release.folder.parent / "package", source / "node/test"
    packed = output(sys.executable, ROOT / "node/package.py", package, TODAY.make("node/norikv_node.node"))
    (app / "package.json").write_text("{}")
    output("npm", "install", "--offline", "--no-audit", "--no-fund", "--silent", packed, cwd=app)
    readme = (source / "node/README.md").read_text(encoding="utf-8")
    (app / "node_modules/norikv/README.md").write_text(readme, encoding="utf-8")
    for example in source.glob("examples/*.mjs"):
        (app / "node_modules/norikv/examples" / example.name).write_bytes(example.read_bytes())
    typed = "".join(re.findall(r"^```ts\n(.*?)^```", readme, re.MULTILINE | re.DOTALL))
    (app / "readme.mts").write_text(f"declare const client: import('norikv').Client;\n{typed}", encoding="utf-8")

    folders = [app / "node_modules/.bin", TODAY.command().parent, package / "node_modules/.bin", os.environ["PATH"]]
    variables = {"PATH": os.pathsep.join(map(str, folders))}
    types: list[str | Path] = ["tsc", "--ignoreConfig", "--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext",
                              "--target", "es2026", "--lib", "es2026,esnext.disposable,dom",
                              "--typeRoots", package / "node_modules/@types", "readme.mts"]
    tests = [Suite(f"Node's README in {file.name}", ["node", "--test-reporter=tap", "--test-name-pattern=README", file], TAP, app, variables)
             for file in sorted(app.glob("*.test.mjs")) if "README.md" in file.read_text(encoding="utf-8")]
    return [*tests, Suite("TypeScript of Node's README", types, COMPILER, app, variables)]


def compare(release: Release) -> list[Finding]:
    note(f"programs: compiling those of {release.version}")
    source = release.folder / "upgraded"
    upgrade.copy_with_steps(release.source, source, upgrade.STEPS)
    suites, found = compiled_suites(release, source)
    suites.append(snippets_suite(source))
    if TODAY.has_target("node/norikv_node.node"):
        suites += node_suites(release, source)
    else:
        note("the programs for Node are left out: it is not installed with its headers")
    # They run one at a time, because the example back_pressure needs a fast event loop.
    for suite in suites:
        note(f"programs: {suite.name}")
        found += suite.run(release.log(suite.name))
    return found

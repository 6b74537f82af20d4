#!/usr/bin/env python3
"""The documents agree with the tree: programs and snippets, error codes, links, named tests, and their form."""

import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

README = ROOT / "README.md"
DOCS = ROOT / "docs"
ARCHITECTURE = ROOT / "src" / "README.md"
INCLUDE = ROOT / "include" / "norikv"
GUARANTEES = 9
POINTS = 36  # that can run against any server
COLUMNS = 100
# A page, with a quoted heading before it or an anchor after it.
REFERENCE = re.compile(r"""(?:"([A-Z][\w ]+)\\?" (?:in|of) )?\b((?:docs|bench|examples|node|src|tests)/[\w/-]+\.md)(?:#([\w-]+))?""")

# What the snippets of the documents may use without declaring it. They are compiled, never run.
CONTEXT = """
#include <array>
#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <norikv/norikv.hpp>
#include <uv.h>
using namespace std::chrono_literals;
extern uv_loop_t* loop;
extern norikv::Client client;
extern norikv::ClientOptions options;
extern norikv::Entry entry;
"""


def read(path):
    return path.read_text(encoding="utf-8")


def documents():
    beside_code = [path for folder in ("bench", "examples", "src", "tests") for path in (ROOT / folder).rglob("README.md")]
    return [*ROOT.glob("*.md"), *DOCS.glob("*.md"), *beside_code]


def section(path, heading):
    """The part of a document from a heading to the next one of its level or a higher one."""
    level = heading.split(" ", 1)[0]
    rest = read(path).split(f"\n{heading}\n", 1)[1]
    return re.split(rf"^#{{1,{len(level)}}} ", rest, maxsplit=1, flags=re.MULTILINE)[0]


def prose(text):
    """The numbered lines of a document that are not part of a code block."""
    code = False
    for number, line in enumerate(text.splitlines(), 1):
        if line.lstrip().startswith("```"):
            code = not code
        elif not code:
            yield number, line


def anchor_of(heading):
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def anchors(path):
    """What a link can name after `#`, made of the headings as GitHub makes it."""
    found = set()
    for _, line in prose(read(path)):
        if heading := re.match(r"#+ (.*)", line):
            name = anchor_of(heading[1])
            copies = sum(1 for other in found if re.fullmatch(rf"{re.escape(name)}(-\d+)?", other))
            found.add(f"{name}-{copies}" if copies else name)
    return found


def broken_links(pages, root):
    """The links that lead to no file under `root`, or to no heading in it."""
    broken = []
    for document in pages:
        text = "\n".join(line for _, line in prose(read(document)))
        for target, anchor in re.findall(r"\]\(([^)#:]*)(?:#([^):]*))?\)", text):
            file = Path(os.path.normpath(document.parent / target)) if target else document
            if not file.is_relative_to(root) or not file.exists() or (anchor and anchor not in anchors(file)):
                broken.append(f"{document.name}: {target}#{anchor}")
    return broken


def marked_program(text):
    """The program between the README's markers."""
    found = re.search(r"<!-- examples/hello\.cpp -->\n```cpp\n(.*?)```\n<!-- end -->", text, re.DOTALL)
    return found and found[1]


def test_names(path):
    """The names of the test cases in a C++ or Python file."""
    text = read(path)
    if path.suffix == ".py":
        return set(re.findall(r'def test_\w+\(self\):\s+"""(.*?)"""', text, re.DOTALL))
    # The formatter breaks a long name into literals that belong together.
    joined = re.sub(r'"\s*\n\s*"', "", text)
    return set(re.findall(r'TEST_CASE(?:_METHOD\([^,"]+,\s*|\()\s*"((?:[^"\\]|\\.)*)"', joined))


def named_tests(text):
    """The tests that a document names, as `tests/unit/x_test.cpp`: "name", which may be wrapped."""
    return [(path, " ".join(name.split())) for path, name in re.findall(r'`(tests/[^`]+)`:\s+"([^"]+)"', text)]


class Readme(unittest.TestCase):
    maxDiff = None

    def test_program(self):
        """the program in the README is examples/hello.cpp"""
        self.assertEqual(marked_program(read(README)), read(ROOT / "examples" / "hello.cpp"))

    def test_pages(self):
        """the table of the README names every page of docs/"""
        tables = section(README, "## Documentation")
        missing = [path.name for path in DOCS.glob("*.md") if f"](docs/{path.name})" not in tables]
        self.assertEqual(missing, [])


class Reference(unittest.TestCase):
    maxDiff = None

    def test_errors(self):
        """docs/errors.md has every error code with its number"""
        codes = re.findall(r"^  (\w+) = (\d+),", read(INCLUDE / "error.hpp"), re.MULTILINE)
        self.assertGreaterEqual(len(codes), 20)
        listed = re.findall(r"^\| `(\w+)` \| (\d+) \|", section(DOCS / "errors.md", "## Error codes"), re.MULTILINE)
        self.assertEqual(listed, codes)

    def test_examples(self):
        """examples/README.md names every example"""
        text = read(ROOT / "examples" / "README.md")
        missing = [path.name for path in (ROOT / "examples").glob("*.cpp") if f"]({path.name})" not in text]
        self.assertEqual(missing, [])


def snippets():
    """The C++ texts of the documents: (document, first line, the file that it is quoted from, text)."""
    for document in sorted(documents()):
        text = read(document)
        for found in re.finditer(r"(?:^<!-- (\S+\.[ch]pp) -->\n)?^```cpp\n(.*?)^```", text, re.DOTALL | re.MULTILINE):
            yield document, text.count("\n", 0, found.start(2)) + 1, found[1], found[2]


class Snippets(unittest.TestCase):
    def test_quoted(self):
        """every program text in a document that names its file is in that file, word for word"""
        quoted = [snippet for snippet in snippets() if snippet[2]]
        for document, _, path, text in quoted:
            self.assertIn(text, read(ROOT / path), f"{document.name} quotes {path}")
        self.assertGreaterEqual(len(quoted), 6)

    def test_branches(self):
        """every program text with a branch is run by branches_test.cpp, or is part of a test or of a tested program"""
        def bare(text):
            return "".join(re.sub(r"^#include.*", "", text, flags=re.MULTILINE).split())

        tested = bare(read(ROOT / "tests" / "examples" / "branches_test.cpp"))
        # A text that creates a client names a server which no test may dial.
        untested = [f"{document.name}:{line}" for document, line, path, text in snippets()
                    if "if (" in text and not path and "from_url(" not in text and bare(text) not in tested]
        self.assertEqual(untested, [])
        for name in ("claim(", "greet("):
            self.assertIn(bare(next(text for _, _, _, text in snippets() if name in text)), tested)

    def test_guide(self):
        """the page of the guide's project links to each of its sources"""
        project = ROOT / "examples" / "http_service"
        page = read(project / "README.md")
        self.assertEqual([path.name for path in project.glob("*.cpp") if f"]({path.name})" not in page], [])

    def compile(self, program):
        compiler = os.environ.get("CXX") or shutil.which("c++")
        folders = [ROOT / "include", *ROOT.glob("subprojects/*/include")]
        command = [*(compiler or "").split(), "-std=c++20", "-fsyntax-only", "-x", "c++", *(f"-I{folder}" for folder in folders), "-"]
        libraries = "#include <uv.h>\n#include <tl/expected.hpp>\n"
        if not compiler or subprocess.run([*command, "-E"], input=libraries, capture_output=True, text=True).returncode != 0:
            self.skipTest("there is no compiler that finds libuv and tl-expected")
        done = subprocess.run(command, input=program, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_readme(self):
        """the README's snippets compile in its program, before the first uv_run"""
        added = [text for document, _, path, text in snippets() if document == README and not path]
        self.assertNotEqual(added, [])
        before, call, after = marked_program(read(README)).partition("  uv_run(")
        self.compile(before + "".join(added) + call + after)

    def test_compiled(self):
        """every other program text in a document compiles"""
        program, count = CONTEXT, 0
        for document, line, path, text in snippets():
            if path or document == README:
                continue
            count += 1
            # Its headers stand in front of its function; a snippet whose headers are not installed is left out.
            headers = re.findall(r"^#include (<\S+>)", text, re.MULTILINE)
            body = re.sub(r"^#include.*", "", text, flags=re.MULTILINE)
            guard = " && ".join(["1", *(f"__has_include({header})" for header in headers)])
            kind = "norikv::coro::Task<>" if "co_await" in body else "void"
            program += (f"#if {guard}\n" + "".join(f"#include {header}\n" for header in headers) +
                        f'{kind} snippet_{count}() {{\n#line {line} "{document.name}"\n{body}}}\n#endif\n')
        self.assertGreaterEqual(count, 15)
        self.compile(program)


class Architecture(unittest.TestCase):
    maxDiff = None

    def test_named(self):
        """every test that a document names is there"""
        missing = []
        for document in documents():
            for path, name in named_tests(read(document)):
                file = ROOT / path
                if not file.is_file() or name not in test_names(file):
                    missing.append(f"{document.name}: {path}: {name}")
        self.assertEqual(missing, [])

    def test_names(self):
        """every C++ file, and every member of a class, that src/README.md names is there"""
        text = read(ARCHITECTURE)
        files = [path for folder in ("include", "src", "tests") for path in (ROOT / folder).rglob("*.?pp")]
        missing = [name for name in re.findall(r"`([\w/]+\.[ch]pp)`", text)
                   if not any(f"/{path.as_posix()}".endswith(f"/{name}") for path in files)]
        sources = [read(path) for path in files if ROOT / "tests" not in path.parents]
        for owner, member in re.findall(r"`(?:core::)?([A-Z]\w+)::(\w+)`", text):
            bodies = [source for source in sources if re.search(rf"\b(class|struct) {owner}\b[^;]*\{{", source)]
            if not any(re.search(rf"\b{member}\b", body) for body in bodies):
                missing.append(f"{owner}::{member}")
        self.assertEqual(missing, [])

    def test_folders(self):
        """CONTRIBUTING.md names every folder of src/, and no folder that is missing"""
        listed = set(re.findall(r"^\| `([\w/]+)` \|", section(ROOT / "CONTRIBUTING.md", "## Where things belong"), re.MULTILINE))
        self.assertEqual({f"src/{path.name}" for path in (ROOT / "src").iterdir() if path.is_dir()} - listed, set())
        self.assertEqual([name for name in listed if not (ROOT / name).is_dir()], [])

    def test_guarantees(self):
        """each guarantee has a test"""
        items = re.split(r"^(\d+)\. ", section(ARCHITECTURE, "## Guarantees"), flags=re.MULTILINE)[1:]
        guarded = [int(number) for number, item in zip(items[::2], items[1::2]) if named_tests(item)]
        self.assertEqual(guarded, list(range(1, GUARANTEES + 1)))

    def test_guarantee_numbers(self):
        """docs/guarantees.md has a section for each guarantee, under the number that tests and other pages cite"""
        numbers = re.findall(r"^## (\d+)\. ", read(DOCS / "guarantees.md"), re.MULTILINE)
        self.assertEqual([int(number) for number in numbers], list(range(1, GUARANTEES + 1)))


class Conformance(unittest.TestCase):
    maxDiff = None

    def test_points(self):
        """each point of the conformance list has a case, and each case a point"""
        cases = [name for path in (ROOT / "tests" / "conformance").glob("*_test.cpp") for name in test_names(path)]
        self.assertGreater(len(cases), 50)
        self.assertEqual({name.split()[0] for name in cases}, {f"({point})" for point in range(1, POINTS + 1)})


class Form(unittest.TestCase):
    maxDiff = None

    def test_links(self):
        """every link between documents leads to a file that is there, and to a heading in it"""
        self.assertEqual(broken_links([*documents(), ROOT / "node" / "README.md"], ROOT), [])

    def test_references(self):
        """every page, anchor and heading that a message or a comment names is there"""
        folders = ("bench", "deploy", "examples", "include", "node/command", "node/git", "node/src", "src", "tests")
        files = [*ROOT.iterdir(), *(path for folder in folders for path in (ROOT / folder).rglob("*"))]
        foreign = {ROOT / "tests" / "compare", ROOT / "tests" / "data"}  # They name pages of earlier releases and of the server.
        files = [path for path in files if path.is_file() and path.suffix not in (".md", ".pyc") and path.parent not in foreign]
        references = [(path, *found) for path in files for found in REFERENCE.findall(path.read_text(errors="replace"))]
        self.assertGreater(len(references), 80)
        broken = []
        for path, heading, page, anchor in references:
            anchor = anchor or anchor_of(heading)
            if not (ROOT / page).exists() or (anchor and anchor not in anchors(ROOT / page)):
                broken.append(f"{path.relative_to(ROOT)}: {page}#{anchor}")
        self.assertEqual(broken, [])

    def test_lines(self):
        """lines of prose have at most 100 columns"""
        # Tables can't be wrapped, and names of tests are to be found by searching for them.
        long = [f"{document.name}:{number}" for document in documents() if document.name not in ("CHANGELOG.md", "CONTRIBUTING.md")
                for number, line in prose(read(document))
                if len(line) > COLUMNS and not line.startswith("|") and not re.match(r"\s*- `tests/", line)]
        self.assertEqual(long, [])


if __name__ == "__main__":
    report.main()

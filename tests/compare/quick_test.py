#!/usr/bin/env python3
"""Released functions keep their types, and `./dev compare` judges rightly. Needs neither a build nor the git history.

usage: quick_test.py COMPILER...
"""

import re
import subprocess
import sys
import unittest
from collections import Counter
from itertools import takewhile

import inputs
import work
from builds import ROOT, released_commits
from findings import Finding, reason_for
from generators import Case
from record_signatures import RECORD, all_headers

sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

compiler = sys.argv[1:]
del sys.argv[1:]


def changed(declarations: str, lines: list[str]) -> list[str]:
    """The compiler's errors about those lines of signatures.txt that the declarations contradict."""
    source = f"#include <type_traits>\n{declarations}\ntemplate <class F> using Function = F;\n"
    for line in lines:
        name, pointer = line.split(": ")
        namespace = "::".join(takewhile(str.islower, name.split("::")[:-1]))
        condition = f"sizeof(&{name}) > 0" if pointer == "any" else f"std::is_same_v<decltype(&{name}), {pointer}>"
        source += f'#line 1 "{name}"\nnamespace {namespace} {{ static_assert({condition}); }}\n'
    done = subprocess.run([*compiler, "-std=c++20", "-fsyntax-only", f"-I{ROOT / 'include'}", "-xc++", "-"], input=source,
                          capture_output=True, text=True, check=False)
    return [] if done.returncode == 0 else re.findall(r".*error: .*", done.stderr) or [done.stderr]


class Signatures(unittest.TestCase):
    def test_kept(self) -> None:
        """a public function that was released without overloads keeps its exact type"""
        promised = []
        for paragraph in RECORD.read_text().split("\n\n")[1:]:
            heading, *lines = paragraph.splitlines()
            promised += [line for line in lines if not reason_for(Finding("signatures", *line.split(": ")), heading.split()[0])]
        self.assertGreater(len(promised), 100)
        errors = changed(all_headers(ROOT / "include"), promised)
        if errors:
            self.fail("\n".join(["these differ from signatures.txt; give the new function a name of its own", *errors]))

    def test_noticed(self) -> None:
        """an overload, a further parameter and another result each change a function's type"""
        line = "A::f: Function<void (int)> A::*"
        self.assertEqual(changed("struct A { void f(int); };", [line]), [])
        for members in ("void f(int); void f();", "void f(int, int = 0);", "int f(int);"):
            self.assertTrue(changed(f"struct A {{ {members} }};", [line]), members)

    def test_recorded(self) -> None:
        """the functions of every release whose commit is in the changelog are recorded"""
        self.assertTrue(released_commits())
        missing = [commit for commit in released_commits() if commit not in RECORD.read_text()]
        self.assertEqual(missing, [], "run tests/compare/record_signatures.py COMMIT")


class Judgement(unittest.TestCase):
    def test_counts(self) -> None:
        """less work, a new failure, and more requests for the same work are worse"""
        old = Counter(gets=100, requests=100)
        self.assertEqual(work.worse(old, Counter(gets=90, requests=110)), set())
        self.assertEqual(work.worse(old, Counter(gets=200, requests=200)), set())
        self.assertEqual(work.worse(old, Counter(gets=100, requests=200)), {"requests"})
        self.assertEqual(work.worse(old, Counter(failures=1)), {"gets", "failures"})

    def test_confirmation(self) -> None:
        """a lower rate is reported only if every round shows it"""
        def subjects(rates: list[int]) -> list[str]:
            found = work.confirmed(work.Scenario(("gets",), False), lambda side: Counter(gets=rates.pop(0) if side == "new" else 100), "")
            return [finding.subject for finding in found]

        self.assertEqual(subjects([50] * work.ROUNDS), ["gets on loopback: gets"])
        self.assertEqual(subjects([50] * (work.ROUNDS - 1) + [100]), [])

    def failure_is_reported(self, old: list[int], new: list[int]) -> bool:
        """The judgement on runs with these numbers of failures. It must use all of them, and no more."""
        left = {"old": old.copy(), "new": new.copy()}
        found = work.confirmed(work.Scenario(("puts",), True), lambda side: Counter(failures=left[side].pop(0)), "")
        self.assertEqual(left, {"old": [], "new": []})
        return [finding.subject for finding in found] == ["puts at a distance: failures"]

    def test_chance_failures(self) -> None:
        """a few more failures are not reported if further pairs differ only as much as chance explains"""
        # The sums were measured on the real server: 13 against 0, and then 59 against 33.
        self.assertFalse(self.failure_is_reported(old=[0] * 4 + [2] * 13 + [1] * 7, new=[3, 3, 3, 4] + [3] * 19 + [2]))

    def test_steady_failures(self) -> None:
        """a few more failures in every run are reported after further pairs"""
        pairs = work.ROUNDS + work.FURTHER_ROUNDS
        for new in range(1, work.FEW_FAILURES // work.ROUNDS):
            old = max(count for count in range(new) if work.worse(Counter(failures=count), Counter(failures=new)))
            self.assertTrue(self.failure_is_reported([old] * pairs, [new] * pairs), (old, new))

    def test_many_failures(self) -> None:
        """many more failures are reported without further pairs"""
        self.assertTrue(self.failure_is_reported([0] * work.ROUNDS, [work.FEW_FAILURES // work.ROUNDS] * work.ROUNDS))

    def test_inputs(self) -> None:
        """an input may get a warning, but no other exit code and no other stored bytes"""
        case, old = Case("table", "1:", [], ["k"]), inputs.Outcome(0, "", [], {"k": "v"})
        self.assertIsNone(inputs.difference(case, old, inputs.Outcome(0, "warning", [], {"k": "v"})))
        self.assertIn("other bytes", str(inputs.difference(case, old, inputs.Outcome(0, "", [], {"k": "w"}))))
        self.assertIn("code 2 after writing", str(inputs.difference(case, old, inputs.Outcome(2, "", [], {"k": "v"}))))

    def test_exceptions(self) -> None:
        """an exception applies only to the releases that it names"""
        finding = Finding("programs", "tests/connect/shard_search_test.cpp", "not run")
        self.assertIsNotNone(reason_for(finding, "0.4.0"))
        self.assertIsNone(reason_for(finding, "0.3.0"))


if __name__ == "__main__":
    report.main()

#!/usr/bin/env python3
"""`./dev compare` judges rightly. Needs neither a build nor the git history."""

import sys
import tempfile
import unittest
from collections import Counter
from pathlib import Path
from unittest import mock

import findings
import inputs
import upgrade
import work
from builds import ROOT
from findings import Finding, reason_for
from generators import Case

sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402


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
            found = work.confirmed(work.Scenario(("gets",), False), lambda side: Counter(gets=rates.pop(0) if side == "new" else 100))
            return [finding.subject for finding in found]

        self.assertEqual(subjects([50] * work.ROUNDS), ["gets on loopback: gets"])
        self.assertEqual(subjects([50] * (work.ROUNDS - 1) + [100]), [])

    def failure_is_reported(self, old: list[int], new: list[int]) -> bool:
        """The judgement on runs with these numbers of failures. It must use all of them, and no more."""
        left = {"old": old.copy(), "new": new.copy()}
        found = work.confirmed(work.Scenario(("puts",), True), lambda side: Counter(failures=left[side].pop(0)))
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
        """an exception applies only to the findings that it matches"""
        with mock.patch.object(findings, "EXCEPTIONS") as file:
            file.read_text.return_value = "The introduction.\n\nA reason: it is safer.\n  work: puts .*: requests\n"
            self.assertEqual(reason_for(Finding("work", "puts on loopback: requests", "")), "A reason: it is safer.")
            self.assertIsNone(reason_for(Finding("work", "puts on loopback: failures", "")))

    def test_upgrade(self) -> None:
        """an upgrade step changes the files that it names, in a copy that lacks the release's headers"""
        with tempfile.TemporaryDirectory() as folder:
            source, copy = Path(folder, "source"), Path(folder, "copy")
            for name in ("docs/a.md", "examples/a.cpp", "include/a.hpp"):
                (source / name).parent.mkdir(parents=True)
                (source / name).write_text("old();")
            upgrade.copy_with_steps(source, copy, [upgrade.Step("docs/*.md", "old", "new")])
            self.assertEqual({file.name: file.read_text() for file in copy.glob("*/*")}, {"a.md": "new();", "a.cpp": "old();"})
            self.assertEqual((source / "docs/a.md").read_text(), "old();")


if __name__ == "__main__":
    report.main()

#!/usr/bin/env python3
"""Sums up a run of `meson test`: each failed case with its assertion and the command that repeats it, then the counts.

Test programs print these lines for it (tests/support/main.cpp and report.py):

    failed: CASE              followed by indented lines that describe one failed assertion
    skipped: CASE: REASON
    N passed, N failed        at the end; ", N skipped" may follow

A program without such counts is one case. A program that crashes, runs out of time, fails outside its cases or has a
sanitizer's report has at least one failed case.
"""

import argparse
import json
import re
import shlex
import sys
import textwrap
from collections import Counter, defaultdict
from pathlib import Path
from typing import Any

COUNTS = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.MULTILINE)
FAILED = re.compile(r"^failed: (.*)\n((?:  .*\n)+)", re.MULTILINE)
SKIPPED = re.compile(r"^skipped: (.*)", re.MULTILINE)
SANITIZER = re.compile(r"^.*(?:(?:ERROR|WARNING): \w+Sanitizer: |:\d+:\d+: runtime error: )", re.MULTILINE)
# What Meson puts before a test's name: "norikv:SUITES / " in older versions, and "SUITES - norikv:" in newer ones.
SUITES = re.compile(r"^norikv(:\S+)? / |^(\S+ - )?norikv:")
OUTCOMES = {"OK": "passed", "EXPECTEDFAIL": "passed", "SKIP": "skipped"}
# Meson's log has the rest.
SHOWN_ASSERTIONS, SHOWN_LINES = 3, 40


class Test:
    """One entry of Meson's log."""

    def __init__(self, logged: dict[str, Any]) -> None:
        self.name = SUITES.sub("", logged["name"], count=1)
        self.result, self.code = logged["result"], logged.get("returncode")
        self.stdout, self.stderr = logged["stdout"], logged.get("stderr", "")
        # It also counts in a test that should fail, and from a child process whose exit code nobody checks.
        found = SANITIZER.search(self.stderr)
        self.sanitizer_report = self.stderr[found.start():] if found else ""
        self.outcome = "failed" if found else OUTCOMES.get(self.result, "failed")
        self.should_fail = self.result in ("EXPECTEDFAIL", "UNEXPECTEDPASS")

    def counts(self) -> Counter[str]:
        told = COUNTS.findall(self.stdout)
        if not told or self.should_fail:
            return Counter({self.outcome: 1})
        passed, failed, skipped = (int(number or 0) for number in told[-1])
        if self.outcome == "failed" and failed == 0:
            failed = 1
        return Counter(passed=passed, failed=failed, skipped=skipped)

    def failed_cases(self) -> dict[str, list[str]]:
        """The failed assertions of each case."""
        cases = defaultdict(list)
        if self.outcome == "failed" and not self.should_fail:
            for case, assertion in FAILED.findall(self.stdout):
                text = textwrap.dedent(assertion)
                # The message may be the output of another test program, whose failed assertions must not be cut out.
                cases[case] += [text, *(inner[0] for inner in FAILED.finditer(text))]
        return cases

    def other_failure(self) -> str:
        """What the failed assertions do not explain. It is empty if the program has ended in an orderly way."""
        if self.sanitizer_report:
            return "\n".join(self.sanitizer_report.splitlines()[:SHOWN_LINES])
        if self.outcome != "failed" or (self.result == "FAIL" and self.code == 1 and self.failed_cases()):
            return ""
        ends = [line for text in (self.stdout, self.stderr) for line in text.splitlines()[-SHOWN_LINES // 2:]]
        return "\n".join([f"{self.result} with exit code {self.code}. Its output ends with:", *ends])


def print_failure(title: str, texts: list[str], command: str) -> None:
    print(f"\nFAILED {title}")
    for text in texts:
        lines = text.strip().splitlines()
        if len(lines) > SHOWN_LINES + 1:
            lines[SHOWN_LINES // 2:-SHOWN_LINES // 2] = ["[...]"]
        print(textwrap.indent("\n".join(lines), "  "))
    print(f"  repeat: {command}")


def print_failures(test: Test, runner: str) -> None:
    command = f"{runner} {shlex.quote(test.name)}"
    for case, assertions in test.failed_cases().items():
        shown = assertions[:SHOWN_ASSERTIONS]
        if len(assertions) > len(shown):
            shown.append(f"and {len(assertions) - len(shown)} more")
        print_failure(f"{test.name}: {case}", shown, f"NORIKV_TEST_CASE={shlex.quote(case)} {command}")
    if text := test.other_failure():
        print_failure(test.name, [text], command)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("log", type=Path, help="Meson's testlog.json; the skipped cases are listed beside it")
    parser.add_argument("--runner", default="./dev test", help="the command that runs a test, given its name")
    parser.add_argument("--failed", action="append", default=[], help="a command that has failed without running a test")
    arguments = parser.parse_args()

    tests = [Test(json.loads(line)) for line in arguments.log.read_text(encoding="utf-8").split("\n") if line]
    total = sum((test.counts() for test in tests), Counter(failed=len(arguments.failed)))
    skipped = arguments.log.with_name("skipped.txt")
    lines = [f"{test.name}: {line}\n" for test in tests for line in SKIPPED.findall(test.stdout)]
    skipped.write_text("".join(lines), encoding="utf-8")
    if total["skipped"]:
        print(f"The skipped cases and their reasons are in {skipped}.")
    for command in arguments.failed:
        print_failure(command, ["Its messages are further up."], command)
    for test in tests:
        print_failures(test, arguments.runner)
    if total["failed"]:
        print()
    print(f"{total['passed']} passed, {total['failed']} failed" + (f", {total['skipped']} skipped" if total["skipped"] else ""))
    return 1 if total["failed"] or not total["passed"] else 0


if __name__ == "__main__":
    sys.exit(main())

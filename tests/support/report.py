"""Runs the unittest cases of a script: it ends with `report.main()` instead of `unittest.main()`.

It prints the lines that tests/summary.py reads. NORIKV_TEST_CASE selects one case, or one class, by its name in them.
"""

import os
import re
import sys
import textwrap
import unittest


def name_of(case):
    """The name of a subtest is that of its case, and the name of a failed setUpClass that of its class."""
    name = getattr(case, "test_case", case).id()
    return re.sub(r"^(?:setUp|tearDown)Class \((.*)\)$", r"\1", name).removeprefix("__main__.")


def cases_of(suite):
    for member in suite:
        yield from cases_of(member) if isinstance(member, unittest.TestSuite) else [member]


class Result(unittest.TextTestResult):
    passed = 0

    def addSuccess(self, case):
        super().addSuccess(case)
        self.passed += 1


class Runner(unittest.TextTestRunner):
    def __init__(self, wanted):
        super().__init__(resultclass=Result, verbosity=2)
        self.wanted = wanted

    def run(self, test):
        if self.wanted:
            test = unittest.TestSuite(case for case in cases_of(test) if f"{name_of(case)}.".startswith(f"{self.wanted}."))
        return super().run(test)


def main():
    # The programs that a case starts must not see the selection.
    result = unittest.main(testRunner=Runner(os.environ.pop("NORIKV_TEST_CASE", None)), exit=False).result
    # A case may fail in several subtests, or in one and while it cleans up.
    failures = [(name_of(case), traceback) for case, traceback in result.failures + result.errors]
    failed = {name for name, _ in failures}
    skipped = {name_of(case): reason for case, reason in result.skipped if name_of(case) not in failed}
    for name, traceback in failures:
        print(f"failed: {name}\n{textwrap.indent(traceback.rstrip(), '  ', lambda _: True)}")
    for name, reason in skipped.items():
        print(f"skipped: {name}: {reason}")
    print(f"{result.passed} passed, {len(failed)} failed" + (f", {len(skipped)} skipped" if skipped else ""))
    sys.exit(0 if result.testsRun and result.wasSuccessful() else 1)

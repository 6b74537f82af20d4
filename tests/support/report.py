"""Runs the unittest cases of a script: it ends with `report.main()` instead of `unittest.main()`.

The last line is the one that tests/summary.py counts, `N passed, N failed`. A case's docstring is its name.
"""

import sys
import unittest


class Result(unittest.TextTestResult):
    passed = 0

    def addSuccess(self, case):
        super().addSuccess(case)
        self.passed += 1


def main():
    runner = unittest.TextTestRunner(resultclass=Result, verbosity=2)
    result = unittest.main(testRunner=runner, exit=False).result
    # A case may fail in several subtests, or in one and while it cleans up.
    failed = {getattr(case, "test_case", case).id() for case, _ in result.failures + result.errors}
    skipped = {getattr(case, "test_case", case).id(): reason for case, reason in result.skipped}
    for case in skipped.keys() - failed:
        print(f"skipped: {case.removeprefix('__main__.')}: {skipped[case]}")
    count = len(skipped.keys() - failed)
    print(f"{result.passed} passed, {len(failed)} failed" + (f", {count} skipped" if count else ""))
    sys.exit(0 if result.testsRun and result.wasSuccessful() else 1)

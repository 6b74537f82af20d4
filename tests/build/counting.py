#!/usr/bin/env python3
"""tests/summary.py counts what really ran: programs that crash, hang or misreport their result are failures."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS / "support"))
import report  # noqa: E402


class Counting(unittest.TestCase):
    def check(self, closing, *tests):
        """Checks the summary line for a Meson log with these results and outputs."""
        with tempfile.NamedTemporaryFile("w", suffix=".json") as log:
            for result, output in tests:
                log.write(json.dumps({"name": "a test", "result": result, "stdout": output}) + "\n")
            log.flush()
            run = subprocess.run([sys.executable, TESTS / "summary.py", log.name], capture_output=True, text=True)
        self.assertEqual(run.stdout.splitlines()[-1], closing, run.stderr)
        self.assertEqual(run.returncode == 0, " 0 failed" in closing and not closing.startswith("0 passed"))

    def test_cases(self):
        """the cases of all tests are added up"""
        self.check("7 passed, 0 failed", ("OK", "3 passed, 0 failed\n"), ("OK", "4 passed, 0 failed\n"))
        self.check("3 passed, 2 failed, 1 skipped", ("OK", "1 passed, 0 failed, 1 skipped\n"), ("FAIL", "a\n2 passed, 2 failed\n"))

    def test_last_line(self):
        """only a program's last summary line counts"""
        self.check("5 passed, 0 failed", ("OK", "1 passed, 1 failed\n5 passed, 0 failed\nbye\n"))

    def test_bad_end(self):
        """a program that fails after its cases passed adds one failed case"""
        for result in ("FAIL", "ERROR", "TIMEOUT", "INTERRUPT"):
            self.check("2 passed, 1 failed", (result, "2 passed, 0 failed\n"))

    def test_no_end(self):
        """a program that crashes or is stopped before it has counted is a failed case"""
        for result in ("FAIL", "ERROR", "TIMEOUT", "INTERRUPT"):
            self.check("0 passed, 1 failed", (result, "halfway\n"))

    def test_plain_program(self):
        """a program that counts nothing is one case"""
        self.check("1 passed, 0 failed", ("OK", ""))
        self.check("1 passed, 0 failed, 1 skipped", ("OK", ""), ("SKIP", ""))

    def test_should_fail(self):
        """a program that should fail is one case, and passes only if it fails"""
        self.check("1 passed, 0 failed", ("EXPECTEDFAIL", "0 passed, 1 failed\n"))
        self.check("0 passed, 1 failed", ("UNEXPECTEDPASS", "1 passed, 0 failed\n"))

    def test_nothing(self):
        """a run in which nothing passed is no success"""
        self.check("0 passed, 0 failed")


if __name__ == "__main__":
    report.main()

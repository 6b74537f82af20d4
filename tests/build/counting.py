#!/usr/bin/env python3
"""tests/summary.py counts what really ran, and says what has failed and how to repeat it.

usage: counting.py SAMPLE_CASES    (the program built from sample_cases.cpp)
"""

import json
import os
import shlex
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS / "support"))
import report  # noqa: E402

sample_cases = None

SAMPLE_SCRIPT = f"""
import sys, unittest
sys.path.insert(0, {str(TESTS / "support")!r})
import report

class Sample(unittest.TestCase):
    def test_sum(self):
        print("noise\\n" * 100, file=sys.stderr)
        self.assertEqual(1 + 1, 3)
    def test_sum_too(self):
        pass
    def test_skipped(self):
        self.skipTest("the reason")

report.main()
"""


def summarize(*tests, arguments=()):
    """Returns the summary of a Meson log with these entries, and the list of skipped cases."""
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder, "testlog.json")
        log.write_text("".join(json.dumps({"name": "norikv:a+b / a test", "stdout": ""} | test) + "\n" for test in tests))
        run = subprocess.run([sys.executable, TESTS / "summary.py", log, *arguments], capture_output=True, text=True)
        return run, log.with_name("skipped.txt").read_text()


def logged(*command, **variables):
    """Runs a test program, and returns what Meson would log of it."""
    run = subprocess.run(command, capture_output=True, text=True, env=os.environ | variables)
    return {"result": "FAIL" if run.returncode else "OK", "returncode": run.returncode, "stdout": run.stdout, "stderr": run.stderr}


class Failures(unittest.TestCase):
    def check(self, command, case, *assertion):
        """The program has a case that fails after much output, one that passes, and one that is skipped."""
        run, skipped = summarize(logged(*command))
        *_, title, counts = run.stdout.strip().split("\n\n")
        self.assertEqual(counts, "1 passed, 1 failed, 1 skipped")
        self.assertTrue(title.startswith(f"FAILED a test: {case}\n"), title)
        for text in assertion:
            self.assertIn(text, title)
        self.assertNotRegex(run.stdout, "noise|the reason")
        self.assertRegex(skipped, "^a test: .*: the reason\n$")
        variable, *runner = shlex.split(title.splitlines()[-1].removeprefix("  repeat: "))
        self.assertEqual(runner, ["./dev", "test", "a test"])
        again = logged(*command, **dict([variable.split("=", 1)]))
        self.assertEqual(again["stdout"].splitlines()[-1], "0 passed, 1 failed")

    def test_catch(self):
        """the summary ends with a failed C++ case, its assertion, and a command that repeats only that case"""
        self.check([sample_cases], "A sum's [odd], \"quoted\" name", "sample_cases.cpp:", "CHECK( sum == 3 )", "2 == 3", "a hint")

    def test_unittest(self):
        """the same holds for a case in Python"""
        self.check([sys.executable, "-c", SAMPLE_SCRIPT], "Sample.test_sum", "2 != 3")

    def test_parts(self):
        """the parts of a program together run each case once, and a selected case runs in one part"""
        for variables, counts in ({}, "1 passed, 1 failed, 1 skipped"), ({"NORIKV_TEST_CASE": "A sum"}, "1 passed, 0 failed"):
            for parts in (2, 3, 4):
                tests = [logged(sample_cases, NORIKV_TEST_PART=f"{part + 1}/{parts}", **variables) for part in range(parts)]
                self.assertEqual(summarize(*tests)[0].stdout.splitlines()[-1], counts)

    def test_inner_program(self):
        """a case whose message is the long output of another test program shows that program's assertion"""
        stdout = "failed: outer\n" + "  noise\n" * 50 + "  failed: inner\n    CHECK( a )\n" + "  noise\n" * 50 + "0 passed, 1 failed\n"
        self.assertIn("CHECK( a )", summarize({"result": "FAIL", "returncode": 1, "stdout": stdout})[0].stdout)

    def test_crash(self):
        """a program that ends outside of a case shows the end of its output"""
        said = summarize({"result": "TIMEOUT", "returncode": -15, "stderr": "noise\n" + "line\n" * 100 + "last words\n"})[0].stdout
        self.assertTrue(said.endswith("  last words\n  repeat: ./dev test 'a test'\n\n0 passed, 1 failed\n"), said)
        self.assertNotIn("noise", said)

    def test_crash_in_case(self):
        """a program that crashes after a failed assertion shows the assertion and the end of its output"""
        crashed = {"result": "FAIL", "returncode": -6, "stdout": "failed: a case\n  CHECK( a )\n", "stderr": "terminate called\n"}
        self.assertRegex(summarize(crashed)[0].stdout, r"(?s)a test: a case\n  CHECK\( a \).*exit code -6.*terminate called")

    def test_names(self):
        """a test's name is found in the logs of older and newer versions of Meson"""
        for name in ("a - b", "norikv / a - b", "norikv:x+y / a - b", "norikv:a - b", "x+y - norikv:a - b"):
            self.assertIn("repeat: ./dev test 'a - b'\n", summarize({"name": name, "result": "FAIL"})[0].stdout)

    def test_sanitizer(self):
        """a sanitizer's report fails a test, even one that exits with 0 or should fail"""
        for text in ("==1==ERROR: AddressSanitizer: heap-use-after-free", "==1==ERROR: LeakSanitizer: detected memory leaks",
                     "WARNING: ThreadSanitizer: data race", "a.cpp:1:2: runtime error: signed integer overflow"):
            for result in ("OK", "EXPECTEDFAIL"):
                run, _ = summarize({"result": result, "stdout": "2 passed, 0 failed\n", "stderr": f"noise\n{text}\n"})
                self.assertEqual(run.returncode, 1)
                self.assertIn(f"FAILED a test\n  {text}\n", run.stdout)

    def test_failed_command(self):
        """a step of .ci/run that fails without running a test is a failed case"""
        run, _ = summarize({"result": "OK"}, arguments=["--failed", "./dev lint --new"])
        self.assertTrue(run.stdout.endswith("  repeat: ./dev lint --new\n\n1 passed, 1 failed\n"), run.stdout)


class Counting(unittest.TestCase):
    def check(self, closing, *tests):
        """Checks the summary line for a Meson log with these results and outputs."""
        run, _ = summarize(*({"result": result, "stdout": output} for result, output in tests))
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
    sample_cases = sys.argv.pop(1)
    report.main()

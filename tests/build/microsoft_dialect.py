#!/usr/bin/env python3
"""The public headers with the macros and the dialect of Microsoft's compilers, as far as g++ and Clang can imitate them."""

import shutil
import unittest

from headers import compile_alone, report
from parent_project import ROOT, ParentProject, run

CLANG = shutil.which("clang++-22") or shutil.which("clang++")
NESTED_TASKS = """#include <atomic>
#include <coroutine>
#include <exception>
#include <optional>
#include <utility>
#define _MSC_VER 1944
#include <norikv/coro_task.hpp>
using norikv::coro::Task;
static_assert(std::is_void_v<decltype(Task<>::promise_type{}.final_suspend().await_suspend({}))>);
std::coroutine_handle<> paused;
struct Pause : std::suspend_always {
  void await_suspend(std::coroutine_handle<> coroutine) { paused = coroutine; }
};
Task<int> inner() { co_await Pause{}; co_return 1; }
Task<int> outer() { const int first = co_await inner(); co_return first + co_await inner(); }
int main() {
  Task<int> task = outer();
  task.start();
  while (!task.ended()) paused.resume();
  return task.take_result() == 2 ? 0 : 1;
}
"""


class Dialect(ParentProject):
    def test_standard(self) -> None:
        """the standard is taken from _MSVC_LANG"""
        for standard, accepted in (("202002L", True), ("201703L", False)):
            done = compile_alone("c++", "#include <norikv/detail/standard.hpp>\n", "-std=c++11", f"-D_MSVC_LANG={standard}")
            self.assertEqual(done.returncode == 0, accepted, done.stderr)

    @unittest.skipUnless(CLANG, "there is no clang++")
    def test_friends(self) -> None:
        """the blocking client is the friend of its parts"""
        done = compile_alone(CLANG, "#include <norikv/blocking.hpp>\n#error the end\n", "-fms-compatibility", "-fgnuc-version=12",
                             "-fms-compatibility-version=19.40", "-fno-delayed-template-parsing", "-w", "-ferror-limit=0")
        self.assertIn("error: the end", done.stderr)  # the system's headers have errors of their own in this dialect
        self.assertNotRegex(done.stderr, r"norikv/.*error: .*private")

    @unittest.skipUnless(CLANG, "there is no clang++")
    def test_late_templates(self) -> None:
        """Task compiles if templates are parsed late"""
        self.assertEqual(compile_alone(CLANG, "#include <norikv/coro_task.hpp>\n", "-fdelayed-template-parsing", "-w").stderr, "")

    def test_no_returned_handle(self) -> None:
        """for MSVC before 19.50, a task resumes its awaiter without returning the handle"""
        run("g++", "-std=c++20", f"-I{ROOT / 'include'}", self.write("tasks.cpp", NESTED_TASKS), "-o", self.folder / "tasks")
        run(self.folder / "tasks")


if __name__ == "__main__":
    report.main()

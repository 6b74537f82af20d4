#!/usr/bin/env python3
"""A package that is installed after the first command of ./dev is used by the next. Meson is real, but nothing is compiled."""

import json
import os
import shutil
import unittest
from pathlib import Path

from parent_project import ROOT, ParentProject, run, variable
from without_grpc import report


class Order(ParentProject):
    def http_tests(self) -> list[list[str]]:
        """The commands of the test "HTTP service" after `./dev setup`."""
        run(self.folder / "clone" / "dev", "setup")
        tests = json.loads(run("meson", "introspect", "--tests", self.folder / "clone" / "build"))
        return [test["cmd"] for test in tests if test["name"] == "HTTP service"]

    def check_installed_later(self, install) -> None:
        shutil.copytree(ROOT, self.folder / "clone", ignore=lambda folder, names: [
            name for name in names if Path(folder) == ROOT and name.startswith(("build", ".git"))])
        self.hide_programs("apt-get")
        self.hide_modules("libllhttp")
        self.hide_headers("http_parser.h")
        self.write("programs/c++", Path(os.environ.pop("CXX")).read_text().replace(" c++ ", f" {shutil.which('c++', path=os.defpath)} "))
        (skipped,) = self.http_tests()
        self.assertRegex(run(*skipped, fails=True), "^skipped: not built: .*needs llhttp or http-parser")
        install()
        (built,) = self.http_tests()
        self.assertTrue(built[-1].endswith("http_service_test.py"), built)

    def test_http_parser(self) -> None:
        """the tests of the HTTP example count as skipped until a parser is installed, and are built from then on"""
        header = Path("/usr/include/http_parser.h")
        module = next((file for folder in str(variable("pkg-config", "pc_path")).split(":") for file in Path(folder).glob("libllhttp.pc")), None)
        if header.exists():
            self.check_installed_later(lambda: (self.folder / "headers" / header.name).symlink_to(header))
        elif module:
            self.check_installed_later(lambda: (self.folder / "modules" / module.name).symlink_to(module))
        else:
            raise unittest.SkipTest("neither http-parser nor llhttp is installed")


if __name__ == "__main__":
    report.main()

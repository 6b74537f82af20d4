#!/usr/bin/env python3
"""The build follows Meson's conventions for packagers and for `meson devenv`.

usage: conventions.py BUILD-DIRECTORY
"""

import json
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402


class Conventions(unittest.TestCase):
    build = Path()

    def test_install_tags(self) -> None:
        """every installed file has a tag, so that `meson install --tags` can select it"""
        plan = json.loads((self.build / "meson-info" / "intro-install_plan.json").read_text())
        entries = [entry for group in plan.values() for entry in group.values()]
        self.assertTrue(entries)
        self.assertEqual([entry["destination"] for entry in entries if entry["tag"] is None], [])

    def test_uninstalled_package(self) -> None:
        """norikv-uninstalled.pc names the folder of the headers"""
        text = (self.build / "meson-uninstalled" / "norikv-uninstalled.pc").read_text()
        self.assertRegex(text, r"(?m)^Cflags: .*-I\$\{srcdir\}\S*/include( |$)")


if __name__ == "__main__":
    Conventions.build = Path(sys.argv.pop(1))
    report.main()

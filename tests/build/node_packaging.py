#!/usr/bin/env python3
"""The script that links the command for `./dev node` copes with the libraries of Debian 12 and 13."""

import os
import shutil
import sys

from parent_project import ROOT, ParentProject, run
from without_grpc import report

sys.path[:0] = [str(ROOT / "node" / "command"), str(ROOT / "node")]
import link  # noqa: E402


class Packaging(ParentProject):
    def test_linker_flags(self) -> None:
        """the command links the archives that pkg-config names as -lNAME and as -l:FILE"""
        if sys.platform != "linux":
            self.skipTest("the command is linked only on Linux")
        run("c++", "-c", self.folder / "main.cpp", "-o", self.folder / "main.o")
        archives = [self.write(f"lib/lib{name}.a", "!<arch>\n") for name in ("fmt", "first", "second")]
        # The build's compiler need not be the one that the PATH has as c++.
        self.write("programs/c++", "#!/bin/sh\nexit 1\n")
        self.write("programs/ninja", f"#!/bin/sh\n[ $2 = inputs ] || echo {shutil.which('c++')} -o norikv\necho main.o\n")
        self.write("programs/pkg-config", "#!/bin/sh\necho -lfirst -l:libsecond.a -lpthread\n")
        os.environ.update(PATH=f"{self.folder / 'programs'}:{os.environ['PATH']}", LIBRARY_PATH=str(self.folder / "lib"))
        self.assertEqual(link.link(self.folder, self.folder, self.folder / "program"), {path.resolve() for path in archives[1:]})


if __name__ == "__main__":
    report.main()

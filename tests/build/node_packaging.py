#!/usr/bin/env python3
"""The scripts behind `./dev node` cope with the libraries of Debian 12 and 13. Only `./dev node` runs them as a whole."""

import os
import re
import sys

from parent_project import ROOT, ParentProject, run
from without_grpc import report

sys.path[:0] = [str(ROOT / "node" / "command"), str(ROOT / "node")]
import link  # noqa: E402
import notices  # noqa: E402


class Packaging(ParentProject):
    def test_linker_flags(self) -> None:
        """the command links the archives that pkg-config names as -lNAME and as -l:FILE"""
        if sys.platform != "linux":
            self.skipTest("the command is linked only on Linux")
        run("c++", "-c", self.folder / "main.cpp", "-o", self.folder / "main.o")
        archives = [self.write(f"lib/lib{name}.a", "!<arch>\n") for name in ("fmt", "first", "second")]
        self.write("programs/ninja", "#!/bin/sh\necho main.o\n")
        self.write("programs/pkg-config", "#!/bin/sh\necho -lfirst -l:libsecond.a -lpthread\n")
        os.environ.update(PATH=f"{self.folder / 'programs'}:{os.environ['PATH']}", LIBRARY_PATH=str(self.folder / "lib"))
        self.assertEqual(link.link(self.folder, self.folder, self.folder / "program"), {path.resolve() for path in archives[1:]})

    def test_licence_of_zstd(self) -> None:
        """the licence of zstd is known, which the static OpenSSL of Debian 13 needs"""
        self.assertIn("libzstd", notices.LICENSES)

    def test_static_nghttp2(self) -> None:
        """each script asks for the static nghttp2 with the options of both 1.52 and 1.64"""
        for script in ("static_libraries.sh", "windows_libraries.sh"):
            text = (ROOT / "node" / script).read_text().replace("\\\n", "")
            command = re.search("^.* nghttp2_static .*$", text, re.MULTILINE)[0].split()
            self.assertLessEqual({"-DENABLE_STATIC_LIB=ON", "-DBUILD_STATIC_LIBS=ON"}, set(command), script)


if __name__ == "__main__":
    report.main()

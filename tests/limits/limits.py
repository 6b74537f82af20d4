#!/usr/bin/env python3
"""Clients in a process that may have few descriptors or threads, as in a small container: they work, or say what is missing.

usage: limits.py NORIKV WRITER SLOW_THREADS [unittest's arguments]

NORIKV is the command, whose client has a loop of its own; WRITER a program with the client on its loop (tests/writers).
SLOW_THREADS is the library built from slow_threads.cpp.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import report  # noqa: E402

norikv = None
writer = None
slow_threads = None

NOBODY = "64321"  # a user without other processes, because threads are counted per user
TRANSPORTS = ("grpc", "h2")


class Limits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = subprocess.Popen([norikv, "serve", "--port", "0", "--shards", "4", "--profile", "replicated"], stdout=subprocess.PIPE,
                                      text=True)
        cls.address = cls.server.stdout.readline().strip().removeprefix("listening ")

    @classmethod
    def tearDownClass(cls):
        cls.server.kill()
        cls.server.wait()
        cls.server.stdout.close()

    def clients(self, transport):
        if transport == "grpc":
            yield [norikv, "get", "--nodes", self.address, "--shards", "4", "--timeout", "2s", "counter"], 1
        yield [writer, "--nodes", self.address, *(["--h2"] if transport == "h2" else []), "counter"], 0

    def check(self, limited, client, success, missing, **more):
        """Whether it worked. It ends by itself, and not by a signal."""
        ended = subprocess.run([*limited, *client], check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20, **more)
        output = ended.stdout + ended.stderr
        self.assertGreaterEqual(ended.returncode, 0, output)
        if ended.returncode != success:
            self.assertRegex(output, missing)
        return ended.returncode == success

    # The sanitizer opens a pipe to check a dynamic type, and reports "invalid vptr" for valid objects if that fails.
    # A suppression is unreliable, because the sanitizer also needs a descriptor to read its options.
    @unittest.skipIf(os.environ.get("NORIKV_TEST_SANITIZER") == "undefined", "UndefinedBehaviorSanitizer needs free descriptors")
    def test_descriptors(self):
        """without descriptors a client works or names them"""
        for transport in TRANSPORTS:
            for client, success in self.clients(transport):
                # With fewer than 7, libuv may abort while the writer creates its own loop, before it calls the library.
                counts = [*(range(4, 7) if client[0] == norikv else [7]), *range(9, 28, 3)]
                worked = [self.check(["prlimit", f"--nofile={count}"], client, success, "(?i)too many open files")
                          for count in counts]
                self.assertTrue(worked[-1])
                self.assertFalse(worked[0])

    def test_slow_threads(self):
        """threads that start late are not mistaken for missing ones"""
        self.assertTrue(self.check([], [writer, "--nodes", self.address, "counter"], 0, "^$", env=os.environ | {"LD_PRELOAD": slow_threads}))

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("setpriv"), "needs root, to become a user without other processes")
    def test_threads(self):
        """without threads a client works or names them"""
        with tempfile.TemporaryDirectory() as folder:  # where that user may read them
            os.chmod(folder, 0o755)
            for library in (Path(norikv).parents[1] / "package").glob("lib*.so.*"):
                if library.is_file():
                    shutil.copy(library, folder)
            for transport in TRANSPORTS:
                for client, success in self.clients(transport):
                    program = shutil.copy(client[0], folder)
                    worked = []
                    for count in (1, 2, 4, 6, 7, 8, 9, 10, 12, 64):
                        limited = ["setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups", "prlimit", f"--nproc={count}"]
                        worked.append(self.check(limited, [program, *client[1:]], success, "thread",
                                                 env=os.environ | {"LD_LIBRARY_PATH": folder}))
                    self.assertTrue(worked[-1])
                    if transport == "grpc":
                        self.assertFalse(worked[0])


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    norikv, writer, slow_threads = (str(Path(path).resolve()) for path in sys.argv[1:4])
    del sys.argv[1:4]
    report.main()

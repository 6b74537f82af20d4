#!/usr/bin/env python3
"""The commands for many keys, `get --watch`, `warm`, the completion scripts and the man page, as users meet them.

usage: many_keys.py NORIKV [unittest's arguments]
"""

import contextlib
import json
import os
import pty
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import termios
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import end_to_end
from end_to_end import LIMIT, Case, Running, environment, free_port, report, run, scaled_timeout, serving


OLD = '{"key":"old","value":"","left_by":"norikv import"}\n'
MARK = '{"keys":"incomplete","left_by":"norikv import"}\n'


def table(count: int) -> bytes:
    return b"key,value\n" + b"".join(b"k%d,v%d\n" % (number, number) for number in range(count))


def objects(lines: bytes) -> list[dict[str, object]]:
    return [json.loads(line) for line in lines.splitlines()]


class WithServer(Case):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.server = self.enterContext(serving("--profile", "replicated"))
        self.url = ["--url", f"{self.server.addresses[0]}?shards=4"]
        self.left = str(self.folder / "left.jsonl")

    def file(self, content: bytes) -> str:
        (self.folder / "data").write_bytes(content)
        return str(self.folder / "data")

    def start(self, *arguments: str, stderr: int = subprocess.PIPE) -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen([end_to_end.norikv, *self.url, *arguments], stdin=subprocess.PIPE,
                                                     stdout=subprocess.PIPE, stderr=stderr, bufsize=0,
                                                     env=environment({"TERM": "xterm"})))
        self.addCleanup(process.kill)
        return process

    def wait_until(self, condition: Callable[[], bool]) -> None:
        end = time.monotonic() + LIMIT
        while not condition():
            self.assertLess(time.monotonic(), end)


class Import(WithServer):
    def test_last_wins(self) -> None:
        """of equal keys the last wins, for import and verify, from a file and from a pipe"""
        content = table(600) + b"k1,new\nk1,newest\n"
        code, stdout, stderr = run(*self.url, "import", self.file(content))
        self.assertEqual((code, stderr), (0, ""))
        self.assertRegex(stdout, rb"\AStored 602 entries in ")
        self.assert_run(b"newest", *self.url, "get", "k1")
        for name in (self.file(content), "-"):
            code, stdout, stderr = run(*self.url, "verify", name, stdin=content)
            self.assertEqual((code, stdout), (0, b""))
            self.assertRegex(stderr, r"\Anorikv: compared 600 keys .*: 0 missing, 0 different\n\Z")

    def test_misplaced_secrets(self) -> None:
        """a secret in place of a file or a field is not repeated, but a mistyped path is"""
        name = str(self.folder / "table.csv")
        Path(name).write_bytes(table(1))
        for secret in ("-----BEGIN KEY-----\nc2VjcmV0/x\n-----END KEY-----", "eyJhbGciOiJ9/x.c2VjcmV0.c2lnbmF0dXJl"):
            cases = [["get", "--keys=" + secret], ["import", "--", secret], ["import", name, "--failed=" + secret]]
            cases += [["import", *source, f"--{part}-field={secret}"] for part in ("key", "value")
                      for source in ([name], [name, "--no-header"], [self.file(b'{"key":"k","value":"v"}')])]
            for words in cases:
                with self.subTest(words=words):
                    self.assertNotIn("c2VjcmV0", self.assert_failure(2, "", *self.url, *words))
        self.assert_failure(2, "can't read no/users.csv: ", *self.url, "import", "no/users.csv")

    def test_checked_first(self) -> None:
        """nothing of a file with a wrong line is stored, and nothing in a dry run"""
        self.assert_failure(2, "data:5002: the row has 3 columns", *self.url, "import", self.file(table(5000) + b"a,1,5\n"))
        self.assert_run(b"Checked 2 entries; nothing was sent.\n", *self.url, "import", "--dry-run", self.file(table(2)))
        self.assertEqual(run(*self.url, "get", "k0")[0], 1)

    def test_ttl(self) -> None:
        """--ttl without --unenforced is refused before stdin is read; with it, the entries expire"""
        for command in (["put", "k0", "-"], ["import", "-"]):
            with self.subTest(command=command):
                process = self.start(*command, "--ttl", "1h")
                self.assertEqual(process.wait(timeout=LIMIT), 2)
                self.assertRegex(process.communicate()[1], rb"\Anorikv: --ttl is not enforced: .* every 30 s.*"
                                                           rb"store the expiry in the value.* --unenforced\n\Z")
        self.assertEqual(run(*self.url, "import", self.file(table(2)), "--ttl", "100ms", "--unenforced")[0], 0)
        self.wait_until(lambda: run(*self.url, "get", "k0", "k1")[:2] == (1, b""))

    def test_wrong_line_in_pipe(self) -> None:
        """a pipe is stored up to a wrong line, and the exit code does not claim that nothing was sent"""
        code, stdout, stderr = run(*self.url, "import", "-", "--json", stdin=table(2) + b"oops\nz,1\n")
        self.assertEqual((code, json.loads(stdout)["stored"]), (4, 2))
        self.assertIn("stdin:4: ", stderr)

    def test_repair(self) -> None:
        """verify names what is missing or differs, and its JSON repairs that"""
        name = self.file(table(5) + b"\x1b[2J,x\n")
        run(*self.url, "import", "-", stdin=b"key,value\nk0,v0\nk1,other\nk3,v3\nk4,v4\n")
        self.assertEqual(run(*self.url, "verify", name)[:2], (1, b"differs k1\nmissing k2\nmissing \\x1b[2J\n"))
        self.assertEqual(run(*self.url, "import", "-", stdin=run(*self.url, "verify", "--json", name)[1])[0], 0)
        self.assertEqual(run(*self.url, "verify", name)[:2], (0, b""))

    def test_server_does_not_answer(self) -> None:
        """without a server all entries are left, also those of a pipe that were not read yet, and they complete the load"""
        content = table(8000) + b"k1,last\n"
        self.server.process.send_signal(signal.SIGSTOP)
        code, _, stderr = run(*self.url, "import", "-", "--failed", self.left, "--timeout", "200ms", stdin=content)
        self.server.process.send_signal(signal.SIGCONT)
        self.assertEqual(code, 3, stderr)
        self.assertIn("has 8,001 entries left to import\n", stderr)
        left = objects(Path(self.left).read_bytes())
        self.assertEqual([f"{entry['key']},{entry['value']}" for entry in left], content.decode().splitlines()[1:])

    def test_signal(self) -> None:
        """a slow pipe is stored as it arrives; a signal gives a summary, and half a line is not taken for an entry"""
        process = self.start("import", "-", "--failed", self.left)
        process.stdin.write(b"key,value\na,1\nb,hal")
        self.wait_until(lambda: run(*self.url, "get", "a")[0] == 0)
        process.send_signal(signal.SIGINT)
        stdout, stderr = process.communicate(timeout=LIMIT)
        self.assertEqual(process.returncode, 4)
        self.assertRegex(stdout, rb"\AStored [01] entr")
        self.assertRegex(stderr, rb"interrupted; .* lacks what follows the entry in line 2 of stdin")
        self.assertNotIn(b"hal", Path(self.left).read_bytes())
        self.assertEqual(run(*self.url, "get", "b")[0], 1)

    def test_duplicate_signal(self) -> None:
        """a signal that arrives twice, as under npx, counts once, and a later one terminates; in real time"""
        self.server.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.server.process.send_signal, signal.SIGCONT)
        for pause, code in ((0.01, 4), (0.7, -signal.SIGINT)):
            reader, writer = os.pipe()
            with open(reader, "rb") as errors:
                # The command can't end before its stderr is read, because the pipe is full.
                os.set_blocking(writer, False)
                with contextlib.suppress(BlockingIOError):
                    while True:
                        os.write(writer, bytes(4096))
                process = self.start("import", "-", stderr=writer)
                os.close(writer)
                process.stdin.write(table(10_000))  # more than a pipe holds, so the command has begun to read
                process.send_signal(signal.SIGINT)
                time.sleep(pause)
                process.send_signal(signal.SIGINT)
                errors.read()
            self.assertEqual(process.wait(LIMIT), code)

    def test_hangup(self) -> None:
        """SIGHUP gives a summary and the file of --failed, unless it was ignored at the start"""
        for inherited, code in ((signal.SIG_DFL, 4), (signal.SIG_IGN, 0)):
            Path(self.left).write_text(OLD)
            before = signal.signal(signal.SIGHUP, inherited)
            process = self.start("import", "-", "--failed", self.left)
            signal.signal(signal.SIGHUP, before)
            process.stdin.write(b"key,value\n%d,1\n" % code)
            self.wait_until(lambda key=str(code): run(*self.url, "get", key)[0] == 0)
            process.send_signal(signal.SIGHUP)
            stdout, _ = process.communicate(timeout=LIMIT)
            self.assertEqual(process.returncode, code)
            self.assertRegex(stdout, rb"\AStored [01] entr")
            self.assertEqual(Path(self.left).read_text()[:len(MARK + OLD)], MARK + OLD if code else "")

    def test_incomplete_failed_file(self) -> None:
        """a file of --failed that would not complete the load keeps its entries, and is refused until its mark is deleted"""
        content = table(2) + b"oops\nz,1\n"
        for cause, arguments, code in (("a malformed file", [*self.url, self.file(content)], 2), ("a malformed pipe", [*self.url, "-"], 4),
                                       ("a missing file", [*self.url, self.left + ".missing"], 2)):
            for before in (OLD, OLD[:-1], ""):
                with self.subTest(cause=cause, before=before):
                    Path(self.left).write_text(before)
                    for _ in range(2):
                        ended, _, stderr = run("import", *arguments, "--failed", self.left, stdin=content)
                        self.assertEqual(ended, code)
                        self.assertNotIn("left to import\n", stderr)
                    self.assertIn("delete this line", run(*self.url, "import", "-", stdin=Path(self.left).read_bytes())[2])
                    self.assert_failure(2, "delete this line to load", *self.url, "import", self.left)
                    self.assertEqual(run(*self.url, "get", "old")[0], 1)
                    self.assertEqual(Path(self.left).read_text(), MARK + (OLD if before else ""))
        Path(self.left).write_text(OLD)
        self.assertEqual(run(*self.url, "import", self.left)[0], 0)
        self.assertEqual(run(*self.url, "get", "old")[0], 0)

    def test_failed_file_behind_link(self) -> None:
        """a symbolic link that is given to --failed stays, whether or not its target exists"""
        link = Path(self.left + ".link")
        link.symlink_to(Path(self.left).name)
        Path(self.left).unlink(missing_ok=True)
        for _ in range(2):
            self.assertEqual(run(*self.url, "import", self.file(table(1)), "--failed", str(link))[0], 0)
            self.assertEqual((link.is_symlink(), Path(self.left).read_text()), (True, ""))

    def test_killed_import(self) -> None:
        """the file of --failed is marked while a file is imported, and half a line does not make it foreign"""
        Path(self.left).write_text(OLD + OLD[:9])
        self.server.process.send_signal(signal.SIGSTOP)
        process = self.start("import", self.file(table(1)), "--failed", self.left)
        self.wait_until(lambda: Path(self.left).read_text() == MARK + OLD)
        process.kill()
        process.wait(LIMIT)
        self.server.process.send_signal(signal.SIGCONT)
        self.assertEqual(run(*self.url, "import", self.file(table(1)), "--failed", self.left)[0], 0)
        self.assertEqual(Path(self.left).read_text(), "")

    def test_failed_file_on_full_disk(self) -> None:
        """if the file of --failed can't be written, its entries stay, and no empty file passes for a complete load"""
        command = ["sh", "-c", 'trap "" XFSZ; ulimit -f 0; exec "$@"', "sh", end_to_end.norikv, *self.url, "import", self.file(table(2))]
        for before in (OLD, ""):
            Path(self.left).write_text(before)
            done = subprocess.run([*command, "--failed", self.left], check=False, capture_output=True, text=True, timeout=LIMIT)
            self.assertEqual(done.returncode, 2)
            self.assertIn("--failed: can't write", done.stderr)
            self.assertEqual([file.read_text() for file in Path(self.left).parent.glob(Path(self.left).name + "*")], [OLD] if before else [])

    def test_failed_file(self) -> None:
        """--failed does not overwrite the input, and is empty after a complete load"""
        name = self.file(table(1))
        self.assert_failure(2, "--failed", *self.url, "import", name, "--failed", name)
        Path(self.left).write_text(OLD)
        self.assertEqual(run(*self.url, "import", name, "--failed", self.left)[0], 0)
        self.assertEqual(Path(self.left).read_text(), "")

    def test_failed_keeps_other_files(self) -> None:
        """--failed replaces neither another input nor a log, and continues the log that stderr leads to"""
        name = self.file(table(1))
        for content in ("key,value\na,1\n", '{"key":"a","value":"1","note":""}\n', '{"key":"a","value":"1"}\n', OLD + "a line of a log\n"):
            Path(self.left).write_text(content)
            self.assert_failure(2, "--failed would overwrite", *self.url, "import", "--failed", self.left, name)
            self.assert_failure(2, "can't read", *self.url, "import", "--failed", self.left, name + ".missing")
            self.assertEqual(Path(self.left).read_text(), content)
        with open(self.left, "ab") as log:
            self.assertEqual(self.start("import", name, "--failed", "/dev/stderr", stderr=log.fileno()).wait(LIMIT), 0)
        self.assertEqual(Path(self.left).read_text(), content)

    def test_ambiguous_table(self) -> None:
        """nothing of a file that could be read in two ways is stored, and of a pipe only the rows before the ambiguous one"""
        for content in (b"key\tvalue\na\t1\nb\tx\\ny\nc\t2\n", b"key\tvalue\na\t1\nb\t\\N\nc\t2\n", b'key|value\na|1\nb|"x"\nc|2\n'):
            with self.subTest(content=content):
                run(*self.url, "del", "a", "b", "c")
                self.assert_failure(2, "--format raw-tsv", *self.url, "import", self.file(content))
                self.assertEqual(run(*self.url, "get", "a", "b", "c")[1], b"")
                code, _, stderr = run(*self.url, "import", "-", stdin=content)
                self.assertEqual(code, 4, stderr)
                self.assertRegex(stderr, r"\Anorikv: stdin:3: .*--format .*\n\Z")
                self.assertEqual(run(*self.url, "get", "a", "b", "c")[1], b"a\t1\n")

    def test_marked_base64(self) -> None:
        """a value that its entry marks as base64 is decoded, by import and by verify"""
        name = self.file(b'[{"key":"a","value":"aGk=","base64":true},{"key":"b","value":"aGk="}]')
        self.assertEqual(run(*self.url, "import", name)[::2], (0, ""))
        self.assert_run(b"a\thi\nb\taGk=\n", *self.url, "get", "a", "b")
        self.assertEqual(run(*self.url, "verify", name)[0], 0)

    def test_failed_is_private(self) -> None:
        """the file of --failed, new or old, is as private as the input, and completes the load under the same options"""
        self.addCleanup(os.umask, os.umask(0o022))
        content = b"Title\nkey,value\nGr\xfc\xdfe,ODA4MA==\n"
        name, options = self.file(content), ["--skip-lines", "1", "--encoding", "windows-1252", "--base64", "value"]
        nowhere = ["--nodes", f"127.0.0.1:{free_port()}", "--timeout", "100ms", "--failed", self.left]
        for source, mode, expected in ((name, 0o644, 0o644), (name, 0o440, 0o640), ("-", 0o644, 0o600)):
            os.chmod(name, mode)
            self.assertEqual(run("import", source, *options, *nowhere, stdin=content)[0], 3)
            self.assertEqual(os.stat(self.left).st_mode & 0o777, expected)
        self.assertEqual(run(*self.url, "import", self.left, *options)[0], 0)
        self.assert_run(b"8080", *self.url, "get", "Gr\u00fc\u00dfe")

    def test_warnings(self) -> None:
        """the commands for many keys show the client's warnings as they arrive"""
        options = ["--nodes", self.server.addresses[0], "--shards", "2"]
        for command in (["import", "-", "--no-header"], ["get", "--keys", "-"]):
            with self.subTest(command=command), subprocess.Popen([end_to_end.norikv, *options, *command], stdin=subprocess.PIPE,
                                                                 stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
                self.assertTrue(select.select([process.stderr], [], [], LIMIT)[0])
                self.assertRegex(process.stderr.readline(), rb"\Anorikv: warning: .* --shards\n")
                process.communicate(timeout=LIMIT)

    def test_collision(self) -> None:
        """if the server loses writes that the client has not confirmed, import ends with 4 and says to verify"""
        name = self.file(table(200))
        with serving("--commit-delay", shards=1) as server, ThreadPoolExecutor() as threads:
            url = f"{server.addresses[0]}?shards=1&confirm=never&writes=pipelined"
            load = threads.submit(run, "--url", url, "import", name)
            # The client spaces its writes so that they do not collide. After a pause the server reads many at once.
            while not load.done():
                for signal_number in (signal.SIGSTOP, signal.SIGCONT):
                    server.process.send_signal(signal_number)
                    time.sleep(0.1)
            code, _, stderr = load.result()
            self.assertEqual((code, run("--url", url, "verify", name)[0]), (4, 1), stderr)
        self.assertRegex(stderr, r"run `norikv verify`[^\n]*\n\Z")

    def test_no_entries(self) -> None:
        """an input without entries is reported once, and is no error"""
        for command in (["import"], ["import", "--dry-run"], ["verify"], ["del", "--keys"], ["get", "--keys"]):
            for name in ("-", self.file(b"\n")):
                code, _, stderr = run(*self.url, *command, name)
                self.assertEqual((code, len(re.findall("has no (entries|keys)\n", stderr))), (0, 1), command)

    def test_progress(self) -> None:
        """on a terminal there is a progress bar with the time left"""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.server.process.send_signal(signal.SIGSTOP)
        process = self.start("import", self.file(table(3)), stderr=theirs)
        os.close(theirs)
        self.assertRegex(os.read(ours, 1000), rb"\r\x1b\[Kstoring \[\.+\] +0% .* left")
        self.server.process.send_signal(signal.SIGCONT)
        self.assertEqual(process.wait(timeout=LIMIT), 0)

    def test_no_bar(self) -> None:
        """no bar is drawn with --no-progress, while the writer of a pipe may ask something, or beside a reader; in real time"""
        name = self.file(table(3))
        self.server.process.send_signal(signal.SIGSTOP)
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        processes = [self.start(*arguments, "--timeout", "20s", stderr=theirs)
                     for arguments in (["import", name, "--no-progress"], ["verify", name], ["import", "-"], ["import", "-"])]
        processes[-1].stdin.write(table(3))
        shown = self.start("import", name, "--timeout", "20s", stderr=theirs)  # it starts last, so its bar is due last
        screen = b""
        while screen.count(b"storing [") < 5:
            screen += os.read(ours, 1000)
        self.assertEqual(set(re.findall(rb"\x1b\[K(\w+ .)", screen)), {b"storing ["})
        shown.kill()
        shown.wait()
        termios.tcflush(ours, termios.TCIFLUSH)
        self.assertEqual(select.select([ours], [], [], 0.3)[0], [])
        self.server.process.send_signal(signal.SIGCONT)


class Keys(WithServer):
    def test_get_and_del(self) -> None:
        """get answers in the order of the keys and names a missing one; del removes them all"""
        run(*self.url, "import", "-", stdin=table(1500))
        self.assertEqual(run(*self.url, "get", "k2", "no\x9b", "k1"),
                         (1, b"k2\tv2\nk1\tv1\n", "norikv: the key does not exist: no\\xc2\\x9b\n"))
        keys = [f"k{number}" for number in reversed(range(1500))]
        name = self.file("\r\n".join(keys).encode())
        self.assertEqual([entry["key"] for entry in objects(run(*self.url, "get", "--json", "--keys", name)[1])], keys)
        self.assert_run(b"", *self.url, "del", "k1", "k2")
        self.assertEqual(run(*self.url, "get", "k1", "k2")[:2], (1, b""))
        self.assertRegex(run(*self.url, "del", "--keys", name)[1], rb"\ARemoved 1,500 keys")
        self.assertEqual(run(*self.url, "get", "--keys", name)[:2], (1, b""))

    def test_one_line_for_each_key(self) -> None:
        """no value adds a row to the output of get, and import reads that output exactly or refuses it"""
        run(*self.url, "put", "role", "guest")
        copy = ["--url", self.url[1] + "&key_prefix=copy/"]
        for value in (b"hi\nrole\tadmin", b"a\rb", "a\u2028b".encode(), b"C:\\dir\\new", b"\\N", b'"x"', b'"x"y,"z"', b"\xff\0"):
            with self.subTest(value=value):
                run(*self.url, "put", "comment", "-", stdin=value)
                lines = run(*self.url, "get", "comment", "role")[1]
                self.assertEqual([line.count("\t") for line in lines.decode().splitlines()], [1, 1])
                self.assert_failure(2, "--", *copy, "import", self.file(lines), "--no-header")
                run(*copy, "import", "-", "--no-header", "--format", "escaped-tsv", "--encoding", "bytes", stdin=lines)
                self.assert_run(value, *copy, "get", "comment")
                self.assert_run(b"guest", *copy, "get", "role")

    def test_table_as_keys(self) -> None:
        """del refuses a table or JSON as a list of keys, and the option that it names removes them"""
        for content, options in ((b"id,profile\nu1,a\n", "--format csv --key-field id"), (b"Users\nu1|a\nu2|b\n", "--format csv --no-header --skip-lines 1"),
                                 (b"u1\ta\n", "--format tsv --no-header"), (b'"u1"\n"u2"\n', "--format json")):
            with self.subTest(content=content):
                run(*self.url, "put", "u1", "a")
                advice = " ".join(options.split()[:2])
                self.assert_failure(2, advice, *self.url, "del", "--keys", self.file(content))
                self.assertIn(advice, run(*self.url, "get", "--keys", self.file(content))[2])
                self.assertEqual(run(*self.url, "del", "--keys", self.file(content), *options.split())[0], 0)
                self.assertEqual(run(*self.url, "get", "u1")[0], 1)
        run(*self.url, "put", "u2", "b")
        self.assert_failure(2, "stdin:1: ", *self.url, "del", "--keys", "-", stdin=b"u1,a\nu2,b\n")

    def test_other_tables_as_keys(self) -> None:
        """del refuses a table below a title, one that psql has drawn, and one with spaces, also from a pipe"""
        run(*self.url, "put", "u1", "a")
        for content, advice in ((b"# users\nu1,a\nu2,b", "--format csv"), (b" key \n-----\n u1\n u2\n(2 rows)\n\n", "psql -At"),
                                (b"u1 alice\n", "awk"), (b"Users\nu1 alice\nu2 bob\n", "awk"), (b" u1\n u2\n", "remove the white space"),
                                (b"u1 \n", "remove the white space")):
            for name in (self.file(content), "-"):
                self.assert_failure(2, advice, *self.url, "del", "--keys", name, stdin=content)
        run(*self.url, "put", "New York", "v")
        for content in (b"Los Angeles\nNew York\n", b"# no keys\nu1\nu2\n"):
            self.assertEqual(run(*self.url, "del", "--keys", "-", stdin=content)[0], 0)
        self.assertEqual(run(*self.url, "get", "New York")[0], 1)

    def test_white_space(self) -> None:
        """white space around a key of a file is named, with its line; get names it only for a missing key"""
        run(*self.url, "put", "b", "v")
        for content, options, said in ((b"a\nb \nc\nd\n", [], ':2: "b " ends with white space'),
                                       (b"a\n\tb\nc\nd\n", ["--format", "lines"], ':2: " b" begins with white space'),
                                       (b"key\na\nb\xc2\xa0\nc \n", ["--format", "csv"], r":3: .* ends with white space.*\(2 keys")):
            for command, code in (("del", 0), ("get", 1)):
                for name in (self.file(content), "-"):
                    with self.subTest(content=content, command=command, name=name):
                        actual, _, stderr = run(*self.url, command, "--keys", name, *options, stdin=content)
                        self.assertEqual(actual, code, stderr)
                        self.assertRegex(stderr, said)
        self.assert_run(b"v", *self.url, "get", "b")
        run(*self.url, "put", "b ", "v")
        self.assertNotIn("white space", run(*self.url, "get", "--keys", "-", stdin=b"b \n")[2])
        self.assertEqual(run(*self.url, "del", "--keys", "-", stdin=b"a\nb c\nd\ne\n")[::2], (0, ""))

    def test_white_space_in_arguments(self) -> None:
        """white space around a key of the command line is named too"""
        for words in (["del", "b ", "c"], ["del", "b\r"], ["del", "--json", "b "], ["get", "b ", "c"]):
            with self.subTest(words=words):
                self.assertIn("ends with white space", run(*self.url, *words)[2])

    def test_del_again(self) -> None:
        """keys that look like rows are removed with a note if the first or all of them are gone"""
        for form in ("auth0|%d", "geo:52.%d,13.4", "Main St %d", '"%d"'):
            content = "".join(form % number + "\n" for number in range(40)).encode()
            run(*self.url, "put", form % 39, "v")
            for name in (self.file(content), "-"):
                code, stdout, stderr = run(*self.url, "del", "--keys", name, stdin=content)
                self.assertEqual((code, stdout[:15]), (0, b"Removed 40 keys"), stderr)
                self.assertRegex(stderr, r"\Anorikv: .* is taken for a key.*\n\Z")
                self.assertEqual(run(*self.url, "get", form % 39)[0], 1)

    def test_late_stored_line(self) -> None:
        """one stored line anywhere shows that a list has keys, even if one of its cells is a key too"""
        content = b"".join(b"user|%d\n" % number for number in range(1100))
        run(*self.url, "put", "user", "v")
        for name in (self.file(content), "-"):
            run(*self.url, "put", "user|1099", "v")
            self.assertRegex(run(*self.url, "del", "--keys", name, stdin=content)[1], rb"\ARemoved 1,100 keys")
            self.assertEqual(run(*self.url, "get", "user", "user|1099")[1], b"user\tv\n")

    def test_waiting_pipe(self) -> None:
        """del removes the plain keys that have arrived, also while half a line follows"""
        run(*self.url, "put", "u2", "v")
        process = self.start("del", "--keys", "-")
        process.stdin.write(b"u1\r\nu2\r\n\r\nhal")
        self.wait_until(lambda: run(*self.url, "get", "u2")[0] == 1)
        self.assertRegex(process.communicate(b"f\n", timeout=LIMIT)[0], rb"\ARemoved 3 keys")

    def test_keys_that_may_not_be_read(self) -> None:
        """if the server refuses the read that checks a list, del notes its doubt and tries to remove the keys"""
        with serving("--token", "sesame") as server:
            _, _, stderr = run("del", *server.options, "--keys", "-", stdin=b"a,b\n")
        self.assertRegex(stderr, r'\Anorikv: stdin:1: "a,b" looks like .* is taken for a key .*\n(.*\n)*.*no token was sent')

    def test_keys_like_rows(self) -> None:
        """keys with a delimiter are removed if one of the first is stored, or with --format lines"""
        content = b"a,1\nb,2\nc,3\n"
        for name in (self.file(content), "-"):
            run(*self.url, "put", "b,2", "v")
            self.assertRegex(run(*self.url, "del", "--keys", name, stdin=content)[1], rb"\ARemoved 3 keys")
            self.assertEqual(run(*self.url, "get", "b,2")[0], 1)
        self.assertEqual(run(*self.url, "del", "--keys", "-", "--format", "lines", stdin=content)[0], 0)

    def test_copy(self) -> None:
        """get --json can be imported again, with binary keys and values, here under a key prefix"""
        entries = b'{"key_base64":"/wAK","value_base64":"AP8="}\n{"key":"","value":"\\u0000\\r"}\n'
        run(*self.url, "import", "-", stdin=entries)
        copy = run(*self.url, "get", "--json", "--keys", "-", "--format", "json", stdin=entries)[1]
        other = self.url[1] + "&key_prefix=copy/"
        self.assertEqual(run("verify", "-", stdin=entries, NORIKV_URL=other)[0], 1)
        run("import", "-", stdin=copy, NORIKV_URL=other)
        self.assertEqual(run("verify", "-", stdin=entries, NORIKV_URL=other)[0], 0)
        self.assert_run(b"\0\r", *self.url, "get", "copy/")

    def test_put(self) -> None:
        """--literal stores a dash, and --if-absent keeps what is there"""
        self.assertEqual(run(*self.url, "put", "--literal", "--if-absent", "--", "k", "-", stdin=b"input")[0], 0)
        self.assert_failure(1, "the key exists", *self.url, "put", "--if-absent", "k", "other")
        self.assert_run(b"-", *self.url, "get", "k")

    def test_watch(self) -> None:
        """get --watch prints the state, then each change"""
        with Running(*self.url, "get", "k", "--watch", "--interval", "50ms") as watch:
            self.assertEqual(watch.line(), "missing")
            for arguments, line in ((["put", "k", "1"], "created 1"), (["put", "k", "a\nb"], "updated a\\x0ab"),
                                    (["del", "k"], "removed")):
                run(*self.url, *arguments)
                self.assertEqual(watch.line(), line)
            self.assertEqual(watch.end(signal.SIGINT)[0], 0)


class Warm(Case):
    def test_late_server(self) -> None:
        """warm waits for the server, finds its number of shards, and leaves none unused"""
        port = str(free_port())
        with Running("warm", "--url", f"127.0.0.1:{port}?key_prefix=p") as warm:
            self.assertIn("waiting for the server", warm.process.stderr.readline())
            with Running("serve", "--port", port, "--shards", "7"):
                self.assertIn("7 shards reserves 1.75 GiB", warm.process.stderr.readline())
                self.assertRegex(warm.line(), "^Opened 7 of 7 shards")
                status = json.loads(run("status", "--json", "--nodes", f"127.0.0.1:{port}", "--shards", "7")[1])
                self.assertEqual(status["unused"], 0)

    def test_wrong_number(self) -> None:
        """warm reports a number that is too large or too small, and ends when the views list the real shards"""
        for source, options, variables in (("--shards", ["--shards", "16"], {}), ("NORIKV_SHARDS", [], {"NORIKV_SHARDS": "2"})):
            with self.subTest(source=source), serving() as server:
                code, stdout, stderr = run("warm", "--nodes", server.addresses[0], *options, **variables)
                self.assertEqual((code, stdout[:20]), (0, b"Opened 4 of 4 shards"), stderr)
                self.assertRegex(stderr, rf"the server has 4 shards, not \d+: correct {source}\n")
                self.assertEqual(json.loads(run("status", "--json", *server.options)[1])["unused"], 0)

    def test_no_server(self) -> None:
        """warm ends with 3 if no server starts in its time"""
        code, _, stderr = run("warm", "--nodes", f"127.0.0.1:{free_port()}", *scaled_timeout(1000))
        self.assertEqual(code, 3)
        self.assertIn("nothing listens", stderr)

    def test_count_with_prefix(self) -> None:
        """a key prefix does not change the number of shards that is found; the search once found 99 here"""
        with serving(shards=100) as server:
            self.assert_run(b"100\n", "count-shards", "--url", f"{server.addresses[0]}?key_prefix=p/")

    def test_many(self) -> None:
        """more than 64 shards need a flag"""
        with serving("--profile", "replicated", shards=65) as server:
            self.assert_failure(2, "16.25 GiB of the server's disk: pass --allow-many", "warm", *server.options)
            self.assertEqual(run("warm", "--allow-many", *server.options)[0], 0)


class ManyShards(Case):
    def open_shards(self, options: list[str]) -> int:
        """Takes real time, because a view lists a shard up to a second after it was opened."""
        time.sleep(1.2)
        return 1024 - int(json.loads(run("status", "--json", *options)[1])["unused"])

    def test_bench(self) -> None:
        """bench leaves at most 64 shards open, or those that were, and says so; --allow-many opens more"""
        with serving(shards=1024) as server:
            bench = ["bench", "--url", f"{server.addresses[0]}?key_prefix=p/", "--time", "10ms", "--keys", "200"]
            code, _, stderr = run(*bench)
            self.assertEqual(code, 0, stderr)
            self.assertRegex(stderr, r"\Anorikv: .* 64 shards.*--allow-many.*\n\Z")
            self.assertIn(self.open_shards(server.options), range(50, 65))
            self.assertEqual(run(*bench, "--allow-many")[::2], (0, ""))
            opened = self.open_shards(server.options)
            self.assertGreater(opened, 150)
            self.assertEqual(run(*bench, "--prefix", "other/")[0], 0)
            self.assertEqual(self.open_shards(server.options), opened)

    def test_wrong_hint(self) -> None:
        """a number of shards that is too small turns off neither the limit of bench nor the warning of import"""
        with serving(shards=1024) as server:
            hinted = ["--nodes", server.addresses[0], "--shards", "4"]
            self.assertIn("1,024 shards, not 4: correct --shards", run("bench", *hinted, "--time", "10ms", "--keys", "200")[2])
            self.assertLessEqual(self.open_shards(server.options), 64)
            self.assertIn("GiB of the server's disk", run("import", "-", *hinted, stdin=table(200))[2])

    def test_few_shards(self) -> None:
        """on a small server bench uses its usual keys, and neither it nor import mentions the disk"""
        with serving() as server:
            url = ["--url", server.addresses[0]]
            self.assertNotIn("disk", run("import", *url, "--shards", "1024", "-", stdin=table(100))[2])
            self.assertEqual(run("import", *url, "-", stdin=table(100))[::2], (0, ""))
            self.assertEqual(run("bench", *url, "--time", "10ms", "--keys", "100")[::2], (0, ""))
            self.assertEqual(run("get", *url, *(f"norikv-bench/{number}" for number in range(100)))[0], 0)

    def test_import(self) -> None:
        """import warns once if it opens more than 64 shards, and not if they were open"""
        with serving(shards=1024) as server:
            load = ["import", "-", "--url", server.addresses[0]]
            code, _, stderr = run(*load, stdin=table(200))
            self.assertEqual(code, 0, stderr)
            self.assertRegex(stderr, r"\Anorikv: warning: .* GiB of the server's disk.*\n\Z")
            self.assertGreater(self.open_shards(server.options), 64)
            self.assertEqual(run("import", "-", *server.options, stdin=table(200))[::2], (0, ""))


class Manual(Case):
    def commands(self) -> list[str]:
        listed = run("--help")[1].decode().split("Commands:")[1].split("\n\n")[0]
        return re.findall(r"^  ([a-z-]+)  ", listed, re.M)

    def test_complete(self) -> None:
        """the man page and each completion script have every option of --help"""
        commands = self.commands()
        self.assertIn("import", commands)
        options = {name for command in commands for name in re.findall(r"^ +--([a-z0-9-]+)", run(command, "--help")[1].decode(), re.M)}
        self.assertIn("dry-run", options)
        for arguments in (["man"], ["completion", "bash"], ["completion", "zsh"], ["completion", "fish"]):
            text = run(*arguments)[1].decode().replace("\\-", "-")
            self.assertEqual([name for name in [*commands, *options] if name not in text], [], arguments)

    def test_layout(self) -> None:
        """the help fits 80 columns, keeps its lists, and has the commands and examples before the options"""
        for command in ["", *self.commands()]:
            text = run(*command.split(), "--help")[1].decode()
            self.assertEqual([line for line in text.splitlines() if len(line) > 79], [], command)
            self.assertIn(f"\nExamples:\n  norikv {command}", text)
        self.assertRegex(run("--help")[1], rb"(?s)\nCommands:\n  put .*\nExamples:\n  norikv .*\nOptions:\n")
        self.assertRegex(run("serve", "--help")[1], rb"\n  replicated  one leader per shard, .*\n {14}\w")

    def test_man_sections(self) -> None:
        """the man page has the usual sections, and a NAME line that whatis can show"""
        page = run("man")[1].decode()
        self.assertEqual(re.findall(r"^\.SH (.*)", page, re.M),
                         ["NAME", "SYNOPSIS", "DESCRIPTION", "OPTIONS", "COMMANDS", "EXIT STATUS", "ENVIRONMENT", "EXAMPLES"])
        self.assertRegex(page.replace("\\-", "-"), r"\n\.SH NAME\nnorikv - [\w -]+\n")

    def test_bash(self) -> None:
        """bash completes commands, options and their choices"""
        if not shutil.which("bash"):
            self.skipTest("bash is not installed")
        script = run("completion", "bash")[1].decode()
        for words, expected in (("im", "import"), ("--token get ver", "verify"), ("--nodes a : 1 import --dr", "--dry-run"),
                                ("get --consistency = st", "stale"), ("completion z", "zsh")):
            call = f'COMP_WORDS=(norikv {words}); COMP_CWORD={len(words.split())}; _norikv; echo "${{COMPREPLY[*]}}"'
            done = subprocess.run(["bash", "-c", script + call], capture_output=True, text=True, check=True)
            self.assertEqual(done.stdout.strip(), expected)

    def test_zsh(self) -> None:
        """zsh completes a command's options, also after a common one"""
        if not shutil.which("zsh"):
            self.skipTest("zsh is not installed")
        script = Path(self.enterContext(tempfile.TemporaryDirectory()), "script")
        script.write_bytes(run("completion", "zsh")[1])
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        shell = self.enterContext(subprocess.Popen(["zsh", "-f", "-i", "+m"], stdin=theirs, stdout=theirs, stderr=theirs,
                                                   env=environment({"TERM": "dumb"}), start_new_session=True))
        self.addCleanup(shell.kill)
        os.close(theirs)

        def answer(typed: str) -> str:
            os.write(ours, typed.encode() + b"\n")
            screen = b""
            while not (found := re.search(rb"<<(.*)>>", screen)):
                self.assertTrue(select.select([ours], [], [], LIMIT)[0], screen)
                screen += os.read(ours, 1000)
            return found[1].decode()

        answer(rf'autoload compinit; compinit -u -D; source {script}; norikv() {{ print "<\x3c$*>\x3e" }}; norikv')
        for typed, rest in (("import --json --dry", "-run"), ("--json import --dry", "-run"), ("--nodes a:1 ver", "ify"),
                            ("get --timeout 1s --consistency st", "ale")):
            self.assertEqual(answer(f"norikv {typed}\t"), typed + rest)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    end_to_end.norikv = sys.argv.pop(1)
    report.main()

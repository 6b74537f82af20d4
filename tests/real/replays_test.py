"""No program makes the real server cancel the replay of a shard's log, which can damage that shard."""

import os
import signal
import subprocess
import sys
import time

from programs import BUILD, NORIKV, PATIENCE, ROOT, Case, client, environment, main, real_server, wait_until
from proxies import TOKEN, Nginx

# With 4 shards. The replay of shard 1 is the slow one.
SLOW_KEY, OTHER_KEY = "norikv-client/open/1852569", "norikv-client/open/3552498"
ONE_GET = BUILD / "tests" / "real" / "one_get"
# Longer than an attempt, the lease of the lock, and the 5 s for which a closing client goes on with its turn.
SLOW_REPLAY = 6


class Replays(Case):
    def setUp(self):
        signal.signal(signal.SIGHUP, signal.SIG_DFL)  # Under nohup the command would keep ignoring it.
        self.server = self.use(real_server())
        self.url = f"norikv://{self.server.address}"
        self.assertEqual(self.start(NORIKV, "warm", "--url", self.url).wait(PATIENCE), 0)

    def start(self, *command):
        process = self.use(subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=subprocess.STDOUT, text=True, env=environment()))
        self.addCleanup(process.kill)
        return process

    def programs(self, *ends):
        """The commands of programs in C++ and for Node that end in these ways, each without its URL and key."""
        found = [([ONE_GET], end) for end in ends if end != "collect"]
        if addon := os.environ.get("NORIKV_TEST_ADDON"):
            package = BUILD / "tests" / "real" / "replays-package"
            subprocess.check_output([sys.executable, ROOT / "node" / "package.py", package, addon])
            node = ["node", "--expose-gc", ROOT / "tests" / "real" / "one_get.cjs", package / "dist"]
            found += [(node, end) for end in ends if end not in ("blocking", "pause", "destroy")]
        return found

    def await_replay(self):
        wait_until(lambda: 1 in self.server.openings(), "the replay begins")

    def check_no_replay_was_cancelled(self):
        for shard in self.server.openings():
            self.server.await_open(shard)
        self.assertLessEqual(set(self.server.openings().values()), {1})
        self.assertNotIn("dropped without", self.server.log())

    def test_programs(self):
        """a program gets its timeout at once, and waits for the replay however it ends"""
        for command, end in self.programs("blocking", "close", "grace", "pause", "destroy", "run", "collect", "exit"):
            if (command, end) == ([ONE_GET], "exit"):
                continue  # Only Node can wait at an exit.
            with self.subTest(program=command[0], end=end):
                self.server.do("restart")
                with self.server.slow_opening(1):
                    program = self.start(*command, f"{self.url}?timeout=1s", SLOW_KEY, end)
                    self.assertIn("out of time", program.stdout.readline())
                    self.await_replay()
                    time.sleep({"close": SLOW_REPLAY, "pause": 8}.get(end, 2))
                    self.assertIsNone(program.poll())
                self.assertEqual(program.wait(PATIENCE), 0)
                self.check_no_replay_was_cancelled()

    def test_exit(self):
        """a program that may exit after its first result opens only the shard of its key"""
        for command, end in self.programs("close", "exit"):
            with self.subTest(program=command[0], end=end):
                self.server.do("restart")
                self.assertEqual(self.start(*command, self.url, OTHER_KEY, end).stdout.read(), "ok\n")
                self.assertEqual(self.server.openings(), {2: 1})

    def test_service(self):
        """a service that uses one shard opens the others after 10 s, for the readers that may not write"""
        self.server.do("restart")
        with client(self.server, url=self.url) as service:
            self.expect(service.call("get", OTHER_KEY), "ok")
            time.sleep(3)
            self.assertEqual(self.server.openings(), {2: 1})
            wait_until(lambda: self.server.openings() == {1: 1, 2: 1, 3: 1}, "all shards are open")

    def test_commands(self):
        """the command waits for a replay, whether it has asked for that shard or not"""
        for arguments in ["warm"], ["count-shards"], ["get", OTHER_KEY], ["get", SLOW_KEY, "--timeout", "1s"]:
            with self.subTest(arguments=arguments):
                self.server.do("restart")
                with self.server.slow_opening(1):
                    command = self.start(NORIKV, *arguments, "--url", self.url)
                    wait_until(lambda running=command: 1 in self.server.openings() or running.poll() is not None, "a replay begins")
                    if 1 not in self.server.openings():  # After a slow opening of another shard it starts none.
                        self.start(NORIKV, "get", SLOW_KEY, "--url", self.url)
                        self.await_replay()
                    time.sleep(SLOW_REPLAY)
                command.wait(PATIENCE)
                self.check_no_replay_was_cancelled()

    def test_last_line(self) -> None:
        """the last line on stderr is the failure or the summary, even after the note that explains the wait"""
        self.server.do("restart")
        with self.server.slow_opening(1):
            command = self.start(NORIKV, "get", SLOW_KEY, "--json", "--timeout", "1s", "--url", self.url)
            self.assertTrue(any("waiting for the server to open a shard" in line for line in command.stdout))
        self.assertRegex(command.stdout.read(), r'^{"error":.*"exit_code":3.*}\n$')

        # The command reads only another shard, and begins to open the slow one after 10 s.
        self.server.do("restart")
        with self.server.slow_opening(1):
            command = self.start(NORIKV, "get", "--keys", "-", "--url", self.url)
            print(OTHER_KEY, file=command.stdin, flush=True)
            self.await_replay()
            command.stdin.close()
            self.assertTrue(any("waiting for the server to open a shard" in line for line in command.stdout))
        self.assertRegex(command.stdout.read(), r"^norikv: read 1 key .*: 1 missing\n$")
        self.assertEqual(command.wait(PATIENCE), 1)

    def test_last_line_after_signal(self) -> None:
        """the failure is also the last line if the command ends by a signal that it got during the wait"""
        self.server.do("restart")
        with self.server.slow_opening(1):
            command = self.start(NORIKV, "get", SLOW_KEY, "--json", "--timeout", "1s", "--url", self.url)
            self.assertTrue(any("waiting for the server to open a shard" in line for line in command.stdout))
            command.send_signal(signal.SIGTERM)
        self.assertRegex(command.stdout.read(), r'^{"error":.*"exit_code":3.*}\n$')
        self.assertEqual(command.wait(PATIENCE), -signal.SIGTERM)

    def test_last_line_after_warning(self) -> None:
        """the failure is also the last line if the client, which can't write the lock, warns while it closes"""
        proxy = self.use(Nginx(self.server, {"location / {": "location /norikv.v1.Kv/Put { return 404; } location / {"}))
        files = proxy.credentials
        options = ["--url", f"norikvs://{proxy.address}", "--token", TOKEN, "--tls-ca", files["ca"],
                   "--tls-cert", files["certificate"], "--tls-key", files["key"]]
        self.server.do("restart")
        with self.server.slow_opening(1):
            command = self.start(NORIKV, "get", SLOW_KEY, SLOW_KEY, "--json", *options)
            self.await_replay()
            command.send_signal(signal.SIGTERM)
            self.assertTrue(any("waiting for the server to open a shard" in line for line in command.stdout))
        self.assertRegex(command.stdout.read(), r'"opening_without_lock".*\n{"error":"interrupted".*}\n$')

    def test_signals(self):
        """at a signal the command says what it waits for, and only a second one ends it before the replay"""
        watch = ["get", SLOW_KEY, "--watch"]
        for arguments, first, status in ((["get", SLOW_KEY], signal.SIGTERM, -signal.SIGTERM), (["warm"], signal.SIGTERM, 4),
                                         (watch, signal.SIGHUP, 0)):
            # A closed terminal sends SIGHUP twice, so that signal never insists.
            for signals in (1,) if first == signal.SIGHUP else (1, 2):
                with self.subTest(arguments=arguments, signals=signals):
                    self.server.do("restart")
                    with self.server.slow_opening(1):
                        command = self.start(NORIKV, *arguments, "--url", self.url)
                        self.await_replay()
                        command.send_signal(first)
                        self.assertTrue(any("waiting for the server to open a shard" in line for line in command.stdout))
                        time.sleep(1)  # Signals within half a second count as one.
                        self.assertIsNone(command.poll())
                        if signals == 2:
                            command.send_signal(first)
                            self.assertEqual(command.wait(PATIENCE), -first)
                    if signals == 1:
                        self.assertEqual(command.wait(PATIENCE), status)
                        self.check_no_replay_was_cancelled()

    def test_frozen_server(self):
        """a program still ends soon if the server freezes during the replay"""
        for end in "blocking", "run":
            with self.subTest(end=end):
                self.server.do("restart")
                with self.server.slow_opening(1):
                    program = self.start(ONE_GET, f"{self.url}?timeout=1s", SLOW_KEY, end)
                    self.await_replay()
                    os.kill(self.server.pid, signal.SIGSTOP)
                    try:
                        self.assertEqual(program.wait(20), 0)
                    finally:
                        os.kill(self.server.pid, signal.SIGCONT)


if __name__ == "__main__":
    main()

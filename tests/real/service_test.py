"""examples/http_service with `fail_fast` under load, while the real server behind the start script freezes, stops and restarts."""

import asyncio
import contextlib
import itertools
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from programs import NORIKV, PATIENCE, ROOT, TRANSPORT, Case, endpoint, listens, main, wait_until

sys.path[:0] = [str(ROOT / "tests" / "deploy"), str(ROOT / "tests" / "examples")]
from http_service import HttpService  # noqa: E402
from start_script import StartScript  # noqa: E402

RATE = 240  # requests a second; every tenth is a put
QUICK = 0.010  # seconds, as are the next four
LONGEST_STALL = 0.1  # the system can delay the service or this script, so one answer in a hundred may miss QUICK
NOTICED_WITHIN = 10
OUTAGE = 8  # from when it is noticed
RECOVERED_WITHIN = 3
FLAT_KIB = 512  # an outage has about 2,000 requests
SERVED = {200, 204, 404}


class Answer(NamedTuple):
    asked: float
    seconds: float
    status: int


class Load(contextlib.ExitStack):
    """Sends requests at a fixed rate, however slow the answers are, until the block ends."""

    def __init__(self, address: str) -> None:
        super().__init__()
        self.answers: list[Answer] = []
        self._address = address
        self._idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []
        self._ended = threading.Event()
        running = self.enter_context(ThreadPoolExecutor(1)).submit(asyncio.run, self._run())
        self.callback(running.result)
        self.callback(self._ended.set)

    async def _run(self) -> None:
        began, calls = time.monotonic(), []
        for number in itertools.takewhile(lambda _: not self._ended.is_set(), itertools.count()):
            await asyncio.sleep(began + number / RATE - time.monotonic())
            calls.append(asyncio.create_task(self._call(number)))
        await asyncio.wait_for(asyncio.gather(*calls), PATIENCE)
        for _, writer in self._idle:
            writer.close()

    async def _call(self, number: int) -> None:
        reader, writer = self._idle.pop() if self._idle else await asyncio.open_connection(*endpoint(self._address))
        method, body = ("PUT", str(number)) if number % 10 == 0 else ("GET", "")
        asked = time.monotonic()
        writer.write(f"{method} /keys/{number % 101} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        words = (await reader.readuntil(b"\r\n\r\n")).split()
        if b"Content-Length:" in words:
            await reader.readexactly(int(words[words.index(b"Content-Length:") + 1]))
        self.answers.append(Answer(asked, time.monotonic() - asked, int(words[1])))
        if len(self._idle) < 16:
            self._idle.append((reader, writer))
        else:
            writer.close()

    def between(self, start: float, end: float) -> list[Answer]:
        return [answer for answer in self.answers if start <= answer.asked < end]

    def fails_quickly(self) -> bool:
        return any(answer.status == 503 and answer.seconds <= QUICK for answer in self.answers[-10:])


class Outage(NamedTuple):
    name: str
    began: float
    noticed: float
    ended: float  # the last moment at which the server was certainly away
    observed_until: float
    kib: tuple[int, int]  # when it was noticed, and when it ended


class Outages(Case):
    def setUp(self) -> None:
        if not os.environ.get("NORIKV_SERVER"):
            self.skipTest("NORIKV_SERVER is not set")
        variables = {"NORIKV_SERVER": os.environ["NORIKV_SERVER"], "NORIKV_DAMAGED_DATA": "serve"}
        self.script = self.use(StartScript(NORIKV.parent, shards=2, **variables))
        self.script.start()
        self.service = self.use(HttpService(f"norikv://{self.script.address}?transport={TRANSPORT}&fail_fast=true"))

    def thaw(self, server: int) -> float:
        ended = time.monotonic()
        os.kill(server, signal.SIGCONT)
        return ended

    def restart(self) -> float:
        self.script.wait()
        self.script.launch()
        wait_until(lambda: listens(self.script.address), "the proxy listens")
        return time.monotonic() - LONGEST_STALL

    def disturb(self, load: Load, name: str, process: int, how: signal.Signals) -> Outage:
        """It sleeps, because the figures need the requests of several seconds."""
        began = time.monotonic()
        os.kill(process, how)
        try:
            while not load.fails_quickly() and time.monotonic() < began + NOTICED_WITHIN:
                time.sleep(0.02)
            noticed, first_kib = time.monotonic(), self.service.resident_kib()
            time.sleep(OUTAGE)
            last_kib = self.service.resident_kib()
        finally:
            ended = self.thaw(process) if how == signal.SIGSTOP else self.restart()
        time.sleep(RECOVERED_WITHIN + 2)
        observed_until = time.monotonic()
        time.sleep(1)  # the next outage must not hit these requests
        return Outage(name, began, noticed, ended, observed_until, (first_kib, last_kib))

    def judge(self, load: Load, outage: Outage) -> None:
        during = load.between(outage.noticed, outage.ended - LONGEST_STALL)
        times = sorted(answer.seconds for answer in during)
        usual = times[len(times) * 99 // 100]
        after = load.between(outage.ended, outage.observed_until)
        last_failure = max((answer.asked for answer in after if answer.status not in SERVED), default=outage.ended)
        served = min((answer.asked + answer.seconds for answer in after if answer.asked > last_failure), default=float("inf"))
        print(f"{outage.name}: noticed after {outage.noticed - outage.began:.2f} s; of {len(times)} answers half within "
              f"{times[len(times) // 2] * 1000:.1f} ms, 99 % within {usual * 1000:.1f} ms and all within {times[-1] * 1000:.1f} ms; "
              f"memory from {outage.kib[0]} to {outage.kib[1]} KiB; "
              f"serves all requests {served - outage.ended:.2f} s after the server", flush=True)
        self.assertLess(outage.noticed - outage.began, NOTICED_WITHIN)
        self.assertEqual({answer.status for answer in during}, {503})
        self.assertLessEqual(usual, QUICK)
        self.assertLessEqual(times[-1], LONGEST_STALL)
        self.assertLessEqual(outage.kib[1] - outage.kib[0], FLAT_KIB)
        self.assertLessEqual(served - outage.ended, RECOVERED_WITHIN)

    def test_outages(self) -> None:
        """once an outage is noticed the service answers at once in constant memory, and it serves soon after the server"""
        with Load(self.service.address) as load:
            wait_until(lambda: sum(answer.status == 204 for answer in load.answers) >= 100, "puts succeed")
            # The freeze comes last, because the memory that its waiting requests leave free would hide a leak.
            outages = [self.disturb(load, "stop", self.script.process.pid, signal.SIGTERM),
                       self.disturb(load, "kill", self.script.child("server.yaml"), signal.SIGKILL),
                       self.disturb(load, "freeze", self.script.child("server.yaml"), signal.SIGSTOP)]
        self.service.process.terminate()
        self.assertEqual(self.service.process.wait(PATIENCE), 0, self.service.log())
        os.kill(self.script.child("server.yaml"), signal.SIGKILL)  # faster than a clean stop
        for outage in outages:
            with self.subTest(outage.name):
                self.judge(load, outage)


if __name__ == "__main__":
    main()

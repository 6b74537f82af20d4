"""What the benchmarks share: workloads, reply servers, child processes and medians."""

import contextlib
import math
import os
import statistics
import subprocess
import tempfile
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

SHARDS = 64
MIB = 1024 * 1024
LARGEST_VALUE = 131_062 - len("key-100000")  # that NoriKV 0.1.0 can keep: LimitOptions::entry_bytes, less the key
PEM_VARIABLE = "NORIKV_BENCH_PEM"


@dataclass(frozen=True)
class Workload:
    op: str
    in_flight: int
    value_bytes: int
    rate: float = 0  # arrivals per second of an open loop; 0 = closed
    shards: int = SHARDS
    nodes: int = 1
    sent: int = 0  # this client's limit of requests in flight per node; 0 = no limit

    def __str__(self) -> str:
        size = {100: "100 B", 10 * 1024: "10 KiB", LARGEST_VALUE: "128 KiB", MIB: "1 MiB"}.get(self.value_bytes, f"{self.value_bytes} B")
        nodes = f", {self.nodes} nodes" if self.nodes > 1 else ""
        return f"{self.op} {size}{nodes}, " + (f"{self.rate:,.0f} arrivals per second" if self.rate else f"{self.in_flight} in flight")


@dataclass(frozen=True)
class Servers:
    """The nodes; each leads its part of the shards."""
    pids: list[int]
    ports: list[int]

    @property
    def port_list(self) -> str:
        return ",".join(map(str, self.ports))

    @property
    def pid_list(self) -> str:
        return ",".join(map(str, self.pids))


def run(command: Sequence[str | Path], timeout: float) -> tuple[str, float]:
    """Returns the program's stdout and its CPU time in seconds. Kills it after the timeout."""
    with tempfile.TemporaryFile("w+") as errors:
        program = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, text=True)
        assert program.stdout
        alarm = threading.Timer(timeout, program.kill)
        alarm.start()
        try:
            output = program.stdout.read()
            _, status, usage = os.wait4(program.pid, 0)
            program.returncode = os.waitstatus_to_exitcode(status)
        finally:
            alarm.cancel()
            program.stdout.close()
        if program.returncode != 0:
            errors.seek(0)
            raise RuntimeError(f"{' '.join(map(str, command))} ended with {program.returncode}: {errors.read()[-2000:]}")
    return output, usage.ru_utime + usage.ru_stime


@contextlib.contextmanager
def pinned(where: Servers) -> Iterator[None]:
    """Gives the servers one processor, and the programs that start meanwhile another one."""
    if not hasattr(os, "sched_getaffinity") or len(os.sched_getaffinity(0)) < 2:
        raise RuntimeError("--pinned needs Linux and two processors")
    allowed = os.sched_getaffinity(0)
    for pid in where.pids:
        os.sched_setaffinity(pid, {max(allowed)})
    os.sched_setaffinity(0, {min(allowed)})
    try:
        yield
    finally:
        os.sched_setaffinity(0, allowed)


@contextlib.contextmanager
def tls(folder: Path) -> Iterator[None]:
    """The servers and contestants that start meanwhile use TLS, with a new self-signed certificate."""
    pem, _ = run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "-", "-subj", "/CN=bench",
                  "-addext", "subjectAltName=IP:127.0.0.1"], 60)
    file = folder / "server.pem"
    file.write_text(pem, encoding="ascii")
    os.environ[PEM_VARIABLE] = str(file)
    try:
        yield
    finally:
        del os.environ[PEM_VARIABLE]


@contextlib.contextmanager
def servers(build: Path, value_bytes: int, shards: int = SHARDS, nodes: int = 1, mode: str = "") -> Iterator[Servers]:
    """Starts the reply servers. They exit when their stdin closes, so they never outlive this program."""
    programs = []
    try:
        for node in range(nodes):
            command = [str(build / "reply_server"), str(value_bytes), str(shards), str(node), str(nodes)] + ([mode] if mode else [])
            programs.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        yield Servers([one.pid for one in programs], [int(one.stdout.readline()) for one in programs if one.stdout])
    finally:
        for program in programs:
            assert program.stdin and program.stdout
            program.stdin.close()
            program.stdout.close()
        for program in programs:
            try:
                program.wait(5)
            except subprocess.TimeoutExpired:
                program.kill()
                program.wait()


def median(values: Sequence[float | None]) -> float | None:
    known = [value for value in values if value is not None]
    return statistics.median(known) if len(known) == len(values) else None


def number(value: float | None) -> str:
    """A measured figure with two significant digits, because runs do not agree in more."""
    if value is None:
        return "-"
    if value == 0:
        return "0"
    rounded = float(f"{value:.2g}")
    decimals = max(0, 1 - math.floor(math.log10(abs(rounded))))
    return f"{rounded:,.{decimals}f}"


@dataclass(frozen=True)
class Figure:
    """The median of some rounds, and their range."""
    median: float
    least: float
    most: float

    def __str__(self) -> str:
        return f"{number(self.median)} ({number(self.least)} to {number(self.most)})"

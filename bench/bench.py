#!/usr/bin/env python3
"""Measures this client beside generated gRPC stubs and h2load, all against one lean server (bench/README.md).

usage: bench.py BUILD-DIRECTORY [--quick | --headline | --open-loop | --depth | --scale | --micro] [--json FILE] [--op OP] [--in-flight N]
                [--value-bytes N] [--client NAME] [--nodes N] [--rounds N] [--seconds S] [--chart FILE] [--pinned] [--tls]

To profile one contestant, start `reply_server 100 64 0 1`, which prints its port and serves until its input ends. Then run
`perf record contestant norikv-grpc get 64 100 64 PORT SERVER-PID 0.3 1 0 0 1`, or the same with `valgrind --tool=callgrind`.
"""

import argparse
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import chart
import scale
import ycsb
from harness import LARGEST_VALUE, PEM_VARIABLE, Figure, Workload, median, number, pinned, run, servers, tls

BASELINE = "raw-callback-stub"
ON_LOOP = "stub-on-loop"
OPEN_LOOP_PROGRAMS = ["norikv-grpc", "norikv-h2", BASELINE]
PROGRAMS = [*OPEN_LOOP_PROGRAMS, ON_LOOP, "raw-sync-stub"]
FIGURES = ["ops_per_s", "cpu_us_per_op", "p50_us", "p99_us", "p999_us", "allocs_per_op", "server_cpu_us_per_op", "server_core"]
# Limits above which raw-sync-stub (threads) or a whole workload (bytes in flight) is skipped.
MOST_THREADS = 256
MOST_BYTES = 64 * 1024 * 1024
FEW, MANY = 64, 10000
SENT = 1024  # LimitOptions::in_flight_per_node
# Rates differ both from second to second and from process to process, so the headline has long rounds and many of them.
# In ten rounds each of its five contestants is the first twice.
HEADLINE = {"quick": True, "rounds": 10, "seconds": 3.0, "warm_up": 0.5}


def processor_time(pid):
    """CPU time of the single-threaded server in seconds; None if the kernel does not report it."""
    try:
        return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e9
    except (OSError, ValueError, IndexError):
        return None


def varint(number):
    encoded = bytearray()
    while number > 0x7f:
        encoded.append(number & 0x7f | 0x80)
        number >>= 7
    encoded.append(number)
    return bytes(encoded)


def request(workload):
    """A request with gRPC framing. The key is always the same."""
    key = b"key-100000"
    message = b"\x0a" + varint(len(key)) + key
    if workload.op == "put":
        message += b"\x12" + varint(workload.value_bytes) + b"v" * workload.value_bytes
    return b"\0" + len(message).to_bytes(4, "big") + message


class H2load:
    """Runs h2load with a request count that is estimated from the previous round's rate. A second, short run is
    subtracted to remove the CPU time of startup."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.rates = {}

    def measure(self, workload, where, seconds):
        few_count = max(200, 4 * workload.in_flight)
        few = self.attempt(workload, where, few_count)
        if workload not in self.rates:
            self.rates[workload] = self.attempt(workload, where, max(10 * few_count, int(few["ops_per_s"] * seconds / 2)))["ops_per_s"]
        count = max(2 * few_count, int(self.rates[workload] * seconds))
        many = self.attempt(workload, where, count)
        self.rates[workload] = many["ops_per_s"]
        cpu = (many["cpu_us_per_op"] * count - few["cpu_us_per_op"] * few_count) / (count - few_count)
        return many | {"cpu_us_per_op": max(cpu, 0)}

    def attempt(self, workload, where, count):
        body = self.folder / "request"
        body.write_bytes(request(workload))
        method = workload.op.capitalize()
        scheme = "https" if PEM_VARIABLE in os.environ else "http"
        before = processor_time(where.pids[0])
        output, cpu = run(["h2load", "-n", str(count), "-c", "1", "-t", "1", "-m", str(workload.in_flight), "-d", str(body),
                           "-H", "content-type: application/grpc", "-H", "te: trailers",
                           f"{scheme}://127.0.0.1:{where.ports[0]}/norikv.v1.Kv/{method}"], 120)
        after = processor_time(where.pids[0])
        took, unit, rate = re.search(r"finished in ([\d.]+)(us|ms|s|m), ([\d.]+) req/s", output).groups()
        succeeded = int(re.search(r"(\d+) succeeded", output)[1])
        if succeeded != count:
            raise RuntimeError(f"h2load: {succeeded} of {count} succeeded")
        figures = dict.fromkeys(FIGURES) | {"ops_per_s": float(rate), "cpu_us_per_op": cpu / count * 1e6}
        if before is not None and after is not None:
            elapsed = float(took) * {"us": 1e-6, "ms": 1e-3, "s": 1, "m": 60}[unit]
            figures |= {"server_cpu_us_per_op": (after - before) / count * 1e6, "server_core": (after - before) / elapsed}
        return figures


class Bench:
    def __init__(self, build, folder, seconds, warm_up, rounds, connections=(), pins: bool = False, clients=()):
        self.placed = pinned if pins else contextlib.nullcontext
        self.build, self.seconds, self.warm_up, self.rounds = build, seconds, warm_up, rounds
        self.chosen = [BASELINE, *clients] if clients else [*PROGRAMS, "h2load"]
        self.more = [f"{name} x{count}" for count in connections for name in PROGRAMS if name.startswith("norikv-")]
        self.h2load = H2load(folder) if shutil.which("h2load") else None

    def contestants(self, workload):
        return [name for name in self.able_contestants(workload) if name.partition(" x")[0] in self.chosen]

    def able_contestants(self, workload):
        if workload.rate:
            return OPEN_LOOP_PROGRAMS + self.more
        names = [name for name in PROGRAMS if name != "raw-sync-stub" or workload.in_flight <= MOST_THREADS]
        return names + self.more + (["h2load"] if self.h2load and workload.nodes == 1 else [])  # h2load gets one node only

    def measure(self, name, workload, where):
        if name == "h2load":
            return self.h2load.measure(workload, where, self.seconds)
        program, _, connections = name.partition(" x")
        output, _ = run([self.build / "contestant", program, workload.op, str(workload.in_flight), str(workload.value_bytes), str(workload.shards),
                         where.port_list, where.pid_list, str(self.warm_up), str(self.seconds), str(workload.rate), str(workload.sent), connections or "1"], 60 + 2 * self.seconds)
        return json.loads(output)

    def half_rate(self, op, value_bytes, nodes):
        """Half of the baseline's maximum throughput: at this rate no contestant builds up a queue."""
        workload = Workload(op, 64, value_bytes, nodes=nodes)
        with servers(self.build, value_bytes, nodes=nodes) as where, self.placed(where):
            return median([self.measure(BASELINE, workload, where)["ops_per_s"] for _ in range(self.rounds)]) / 2

    def compare(self, workload):
        """Interleaves the contestants in each round, so that a slowdown of the machine affects all of them."""
        names = self.contestants(workload)
        rounds = []
        with servers(self.build, workload.value_bytes, workload.shards, workload.nodes) as where, self.placed(where):
            for index in range(self.rounds):
                turn = index % len(names)
                rounds.append({name: self.measure(name, workload, where) for name in names[turn:] + names[:turn]})
        return [row(name, workload, rounds) for name in names]

    def depth(self):
        """Returns rows for MANY operations in flight, each with its ratio to FEW. This client runs twice: sending all
        requests at once, and with its default limit per node, which queues most of them."""
        few, many, waiting = Workload("get", FEW, 100), Workload("get", MANY, 100), Workload("get", MANY, 100, sent=SENT)
        tasks = {name: (name, many) for name in PROGRAMS if name != "raw-sync-stub"}
        tasks |= {f"{name}, {SENT:,} sent": (name, waiting) for name in ["norikv-grpc", "norikv-h2"]}
        rounds = []
        with servers(self.build, 100) as where, self.placed(where):
            for _ in range(self.rounds):
                rounds.append({task: (self.measure(name, few, where), self.measure(name, much, where)) for task, (name, much) in tasks.items()})
        rows = [row(task, much, [{each: one[each][1] for each in tasks} for one in rounds]) for task, (_, much) in tasks.items()]
        for one in rows:
            pairs = [each[one["name"]] for each in rounds]
            one["cpu_us_per_op_few"] = median([least["cpu_us_per_op"] for least, _ in pairs])
            one["cpu_ratio_to_few"] = median([most["cpu_us_per_op"] / least["cpu_us_per_op"] for least, most in pairs])
        return rows


def ratios(name, figure, rounds, to=BASELINE):
    """The ratio to contestant `to` in each round; None if that one did not run."""
    pairs = [(one[name][figure], one[to][figure]) if to in one else (None, None) for one in rounds]
    return [figure / base if figure and base else None for figure, base in pairs]


def ratio(name, figure, rounds, to=BASELINE):
    return median(ratios(name, figure, rounds, to))


def range_of(column: str, values: list[float]) -> dict[str, float]:
    return {f"{column}_min": min(values), f"{column}_max": max(values)}


def figure_of(one: dict, column: str) -> Figure:
    """A column of a row, with the range that `range_of` has added."""
    return Figure(one[column], one[f"{column}_min"], one[f"{column}_max"])


def chart_entry(one: dict) -> chart.Contestant:
    """The chart takes the table's ratio, because a quotient of median rates can differ from it."""
    return chart.Contestant(one["name"], figure_of(one, "ops_ratio"), figure_of(one, "cpu_us_per_op"))


def row(name, workload, rounds):
    figures = {figure: median([one[name][figure] for one in rounds]) for figure in FIGURES}
    return {"name": name, "op": workload.op, "in_flight": workload.in_flight, "value_bytes": workload.value_bytes, **figures,
            "rate": workload.rate, "nodes": workload.nodes,
            **range_of("ops_per_s", [one[name]["ops_per_s"] for one in rounds]), "rounds": len(rounds),
            **range_of("cpu_us_per_op", [one[name]["cpu_us_per_op"] for one in rounds]),
            **range_of("ops_ratio", ratios(name, "ops_per_s", rounds)),
            "ops_ratio": ratio(name, "ops_per_s", rounds), "cpu_ratio": ratio(name, "cpu_us_per_op", rounds),
            "cpu_ratio_to_h2load": ratio(name, "cpu_us_per_op", rounds, "h2load"),
            "p50_ratio": ratio(name, "p50_us", rounds), "p99_ratio": ratio(name, "p99_us", rounds)}


COLUMNS = [("client", 18, lambda r: r["name"]), ("ops/s", 9, lambda r: number(r["ops_per_s"])),
           ("spread", 7, lambda r: f"{(r['ops_per_s_max'] - r['ops_per_s_min']) / r['ops_per_s']:.0%}"),
           ("CPU us/op", 10, lambda r: number(r["cpu_us_per_op"])), ("p50 us", 9, lambda r: number(r["p50_us"])),
           ("p99 us", 9, lambda r: number(r["p99_us"])), ("p99.9 us", 9, lambda r: number(r["p999_us"])),
           ("allocs", 7, lambda r: number(r["allocs_per_op"])), ("server", 7, lambda r: "-" if r["server_core"] is None else f"{r['server_core']:.0%}"),
           ("x ops", 6, lambda r: number(r["ops_ratio"])), ("x CPU", 6, lambda r: number(r["cpu_ratio"])), ("of h2load", 9, lambda r: number(r["cpu_ratio_to_h2load"])),
           ("x p50", 6, lambda r: number(r["p50_ratio"])), ("x p99", 6, lambda r: number(r["p99_ratio"]))]


def line(texts):
    return "  ".join(text.ljust(width) if i == 0 else text.rjust(width) for i, (text, (_, width, _)) in enumerate(zip(texts, COLUMNS)))


def show(workload, rows):
    lanes = " (write lanes lifted)" if workload.op == "put" else ""
    print(f"\n{workload}{lanes}")
    print(line([name for name, _, _ in COLUMNS]))
    for one in rows:
        print(line([show_in(one) for _, _, show_in in COLUMNS]), flush=True)


def show_ranges(rows: list[dict]) -> None:
    """One line for each contestant, in Markdown."""
    print("\n| client | per second | x ops | CPU µs for each | x CPU | p99 latency µs |\n" + "|---" * 6 + "|")
    for one in rows:
        ranges = [str(figure_of(one, column)) for column in ("ops_per_s", "ops_ratio", "cpu_us_per_op")]
        cells = [f"`{one['name']}`", *ranges, number(one["cpu_ratio"]), number(one["p99_us"])]
        print(f"| {' | '.join(cells)} |", flush=True)


def show_summary(compared: dict[Workload, list[dict]]) -> None:
    """One line for each workload, in Markdown."""
    print("\n| workload | stub ops/s | stub CPU µs | on loop x ops | `grpc` x ops | `grpc` x CPU | `h2` x ops | `h2` x CPU |\n" + "|---" * 8 + "|")
    for workload, rows in compared.items():
        named = {one["name"]: one for one in rows}
        cells = [str(workload), number(named[BASELINE]["ops_per_s"]), number(named[BASELINE]["cpu_us_per_op"]),
                 number(named.get(ON_LOOP, {}).get("ops_ratio")),
                 *(number(named.get(name, {}).get(figure)) for name in ("norikv-grpc", "norikv-h2") for figure in ("ops_ratio", "cpu_ratio"))]
        print(f"| {' | '.join(cells)} |")


def show_depth(rows):
    print(f"\nget 100 B, {MANY:,} in flight against {FEW} (limits raised): CPU us/op")
    for one in rows:
        print(f"{one['name']:24}  {number(one['cpu_us_per_op_few']):>8} -> {number(one['cpu_us_per_op']):>8}   x {number(one['cpu_ratio_to_few'])}",
              flush=True)


def workloads(options, bench=None):
    if options.quick:
        options.op, options.in_flight, options.value_bytes = options.op or ["get"], options.in_flight or [64], options.value_bytes or [100]
    if options.open_loop or options.rate:
        return [Workload(op, 0, size, options.rate or bench.half_rate(op, size, options.nodes), nodes=options.nodes) for op in options.op or ["get"]
                for size in options.value_bytes or [100]]
    every = [Workload(op, in_flight, size, nodes=options.nodes) for op in options.op or ["get", "put"] for size in options.value_bytes or [100, 10 * 1024, LARGEST_VALUE]
             for in_flight in options.in_flight or [1, 16, 64, 256, 4096]]
    return [one for one in every if one.in_flight * one.value_bytes <= MOST_BYTES]


def arguments(words):
    parser = argparse.ArgumentParser(prog="./dev bench", description="Measures this client beside generated gRPC stubs and h2load.")
    parser.add_argument("build", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--quick", action="store_true", help="only get, 100 B, 64 in flight, or what else is said: less than a minute")
    parser.add_argument("--headline", action="store_true", help="--quick with 10 rounds of 3 s, without h2load, and with ranges: three minutes")
    parser.add_argument("--client", choices=PROGRAMS, action="append", default=[], help=f"only this contestant and {BASELINE}; may be repeated")
    parser.add_argument("--pinned", action="store_true", help="client and server get one processor each, which makes ratios repeatable")
    parser.add_argument("--tls", action="store_true", help="all connections use TLS")
    parser.add_argument("--open-loop", action="store_true", help="arrivals at a fixed rate, latency from when they were due")
    parser.add_argument("--rate", type=float, metavar="N", help="of an open loop, per second (default: half of what the baseline does)")
    parser.add_argument("--depth", action="store_true", help=f"only {MANY} operations in flight against {FEW}")
    parser.add_argument("--scale", action="store_true", help="only the cost as the work grows: operations, shards, nodes, subscribers, views, memory")
    parser.add_argument("--sweep", choices=scale.SWEEPS, action="append", help="only this table of --scale")
    parser.add_argument("--nodes", type=int, default=1, metavar="N", help="servers, among which the shards are dealt out (default 1)")
    parser.add_argument("--connections", type=int, action="append", default=[], metavar="N", help="this client with N connections to each node, too")
    parser.add_argument("--micro", action="store_true", help="single functions: hash, jump, shard_of, the session; callbacks beside co_await")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the rows to FILE")
    parser.add_argument("--chart", type=Path, metavar="FILE", help="also draw the first workload to FILE, as SVG")
    parser.add_argument("--op", choices=["get", "put"], action="append")
    parser.add_argument("--in-flight", type=int, action="append", metavar="N")
    parser.add_argument("--value-bytes", type=int, action="append", metavar="N")
    parser.add_argument("--rounds", type=int, default=5, metavar="N")
    parser.add_argument("--seconds", type=float, default=1.0, metavar="S", help="that are measured of each contestant in each round")
    parser.add_argument("--small", action="store_true", help=argparse.SUPPRESS)  # --scale, in a test
    parser.add_argument("--warm-up", type=float, default=0.3, metavar="S")
    if parser.parse_args(words).headline:
        parser.set_defaults(**HEADLINE)
    options = parser.parse_args(words)
    if options.headline and not options.client:
        options.client = PROGRAMS
    options.scale |= bool(options.sweep)
    if (options.chart or options.client) and (options.micro or options.scale or options.depth):
        parser.error("--chart, --client and --headline do not work with --micro, --scale or --depth")
    if (options.pinned or options.tls) and (options.micro or options.scale):
        parser.error("--pinned and --tls do not work with --micro or --scale")
    return options


def micro(build, seconds, rounds, file):
    """Runs the microbenchmarks; google-benchmark prints the table."""
    program = build / "micro"
    if not program.exists():
        print("skipped: google-benchmark was not there when this was built (package libbenchmark-dev)")
        return 0
    output = [f"--benchmark_out={file}", "--benchmark_out_format=json"] if file else []
    with servers(build, 100) as nodes:  # for the gets of a whole client
        return subprocess.run([program, f"--benchmark_min_time={seconds / 4}", f"--benchmark_repetitions={rounds}", "--benchmark_report_aggregates_only=true",
                               "--benchmark_enable_random_interleaving=true", *output], check=False,
                              env=os.environ | {"NORIKV_NODE": f"127.0.0.1:{nodes.ports[0]}"}).returncode


def main(words):
    options = arguments(words)
    if options.micro:
        return micro(options.build, options.seconds, options.rounds, options.json)
    setting = (", pinned" if options.pinned else "") + (", TLS" if options.tls else "")
    print(f"medians of {options.rounds} interleaved rounds of {options.seconds:g} s, {os.cpu_count()} processors{setting}; x = ratio to {BASELINE}")
    rows, compared = [], {}
    with tempfile.TemporaryDirectory() as folder, tls(Path(folder)) if options.tls else contextlib.nullcontext():
        bench = Bench(options.build, folder, options.seconds, options.warm_up, options.rounds, options.connections, options.pinned, options.client)
        if bench.h2load is None and not options.client:
            print("skipped: h2load is not installed (package nghttp2-client)")
        if options.scale:
            rows = scale.Scale(bench, options.small).run(options.sweep or scale.SWEEPS)
        for workload in [] if options.scale or options.depth else workloads(options, bench):
            if workload.in_flight > MOST_THREADS:
                print(f"\nskipped: raw-sync-stub would need {workload.in_flight} threads")
            found = bench.compare(workload)
            rows += found
            show(workload, found)
            if options.headline:
                show_ranges(found)
            if options.chart and not compared:
                bars = [chart_entry(one) for one in found]
                options.chart.write_text(chart.draw(workload, bars, pinned=options.pinned, tls=options.tls), encoding="utf-8")
            compared[workload] = found
        if len(compared) > 1:
            show_summary(compared)
        everything = not (options.quick or options.open_loop or options.rate or options.scale or options.op or options.in_flight or options.value_bytes
                          or options.client)
        if options.depth or everything:
            found = bench.depth()
            rows += found
            show_depth(found)
    if options.json:
        options.json.write_text(json.dumps(rows, indent=1) + "\n", encoding="utf-8")
    if everything and not options.depth:
        if os.environ.get("NORIKV_SERVER"):
            return ycsb.main([str(options.build)])
        print("\nskipped: YCSB needs the real server, whose program NORIKV_SERVER names")
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (RuntimeError, OSError) as error:
        sys.exit(f"bench: {error}")
    except KeyboardInterrupt:
        sys.exit(130)

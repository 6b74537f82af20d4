#!/usr/bin/env python3
"""The benchmark program runs, with tiny numbers: nothing here looks at how fast anything is.

usage: smoke_test.py BUILD-DIRECTORY [unittest's arguments]
"""

import contextlib
import io
import json
import os
import re
import shutil
import ssl
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "tests" / "support"), str(ROOT / "bench")]
import bench  # noqa: E402
import chart  # noqa: E402
import harness  # noqa: E402
import report  # noqa: E402

COLUMNS = ["name", "op", "in_flight", "value_bytes", "ops_per_s", "cpu_us_per_op", "p50_us", "p99_us", "p999_us", "allocs_per_op"]
build = None


def run(*words):
    """The table's text and the rows."""
    with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()) as output:
        rows = Path(folder) / "rows.json"
        bench.main([build, "--json", str(rows), "--rounds", "1", "--seconds", "0.2", "--warm-up", "0.05", *words])
        return output.getvalue(), json.loads(rows.read_text(encoding="utf-8"))


def steady(name: str, ratio: float, cpu: float) -> chart.Contestant:
    """A contestant whose rounds were all alike."""
    return chart.Contestant(name, harness.Figure(ratio, ratio, ratio), harness.Figure(cpu, cpu, cpu))


class Smoke(unittest.TestCase):
    def check(self, rows, names=bench.PROGRAMS):
        self.assertTrue(set(names) <= {row["name"] for row in rows})
        for row in rows:
            self.assertEqual(list(row)[:len(COLUMNS)], COLUMNS)
            self.assertGreater(row["ops_per_s"], 0, row)
            if row["name"] in bench.PROGRAMS:
                self.assertGreater(row["cpu_us_per_op"], 0, row)
                self.assertGreater(row["allocs_per_op"], 0, row)
                self.assertTrue(0 < row["p50_us"] <= row["p99_us"] <= row["p999_us"], row)

    def test_get(self):
        """every contestant gets, and the rows have their columns"""
        text, rows = run("--quick")
        self.check(rows)
        self.assertIn("norikv-h2", text)
        self.assertIn("h2load", text)  # possibly in the note that it is skipped
        self.assertEqual([row["ops_ratio"] for row in rows if row["name"] == bench.BASELINE], [1.0])

    def test_put(self):
        """every contestant puts, and the table says that the write limits are disabled"""
        text, rows = run("--op", "put", "--in-flight", "4", "--value-bytes", "10240")
        self.check(rows)
        self.assertIn("write lanes lifted", text)

    def test_summary(self):
        """several workloads end with a summary, and the chart shows the first"""
        with tempfile.NamedTemporaryFile() as file:
            text, rows = run("--quick", "--in-flight", "4", "--in-flight", "1", "--chart", file.name)
            labels = list(ElementTree.parse(file.name).getroot().itertext())
        self.assertIn("Values of 100 bytes, 4 at a time", "".join(labels))
        self.assertIn(harness.number(rows[0]["ops_ratio"]) + "×", labels)
        self.assertEqual(text.count("\n| get 100 B, "), 2)

    def test_chart(self):
        """the bars of the chart are proportional to their figures, and the fastest contestant is first"""
        bars = [steady("norikv-grpc", 100, 8), steady("norikv-h2", 400, 4)]
        picture = ElementTree.fromstring(chart.draw(harness.Workload("get", 64, 100), bars))
        self.assertEqual([float(bar.get("width")) / chart.BAR for bar in picture.findall("{*}g/{*}rect")], [1, 0.5, 0.25, 1])

    def test_chart_ratios(self) -> None:
        """the chart shows the median of the rounds' ratios, and not the quotient of the median rates"""
        workload, figures = harness.Workload("get", 64, 100), dict.fromkeys(bench.FIGURES, 1)
        # The ratios are 4, 5 and 3, while the median rates are 1,000 and 200.
        rounds = [{"norikv-h2": figures | {"ops_per_s": ours}, bench.BASELINE: figures | {"ops_per_s": stub}}
                  for ours, stub in [(400, 100), (1000, 200), (1200, 400)]]
        bars = [bench.chart_entry(bench.row(name, workload, rounds)) for name in rounds[0]]
        picture = ElementTree.fromstring(chart.draw(workload, bars))
        self.assertEqual([text for text in picture.itertext() if text.endswith("×")], ["4.0×", "1.0×"])

    def test_chart_ranges(self):
        """the chart draws the range of the rounds on the scale of its bar"""
        bars = [chart.Contestant("norikv-h2", harness.Figure(200, 100, 400), harness.Figure(6, 4, 8))]
        picture = ElementTree.fromstring(chart.draw(harness.Workload("get", 64, 100), bars))
        self.assertEqual([float(bar.get("width")) / chart.BAR for bar in picture.findall("{*}g/{*}rect")], [0.5, 0.75])
        ends = [re.findall(r"[MH](\d+)", line.get("d")) for line in picture.findall("{*}g/{*}path")]
        shares = [[(int(end) - left) / chart.BAR for end in line] for line, left in zip(ends, (chart.RATE_LEFT, chart.CPU_LEFT))]
        self.assertEqual(shares, [[0.25, 1], [0.5, 1]])

    def test_rounding(self):
        """a figure has two significant digits"""
        texts = {80_584: "81,000", 12.3: "12", 3: "3.0", 9.96: "10", 0.996: "1.0", 0.0412: "0.041", 0: "0", None: "-"}
        self.assertEqual({value: harness.number(value) for value in texts}, texts)

    def test_headline(self):
        """the headline has long rounds unless others are given, and prints the ranges of the chosen contestants"""
        options = bench.arguments(["x", "--headline", "--rounds", "3"])
        self.assertEqual((options.rounds, options.seconds, options.client), (3, 3, bench.PROGRAMS))
        text, rows = run("--headline", "--client", "norikv-h2")
        self.assertEqual([row["name"] for row in rows], ["norikv-h2", bench.BASELINE])
        self.assertIn("| 1.0 (1.0 to 1.0) |", text)

    def test_chart_labels(self):
        """the chart describes each client in words, and leaves the load generator out"""
        names = [*bench.PROGRAMS, "norikv-h2 x2", "h2load"]
        text = chart.draw(harness.Workload("get", 64, 100), [steady(name, 100, 8) for name in names])
        labels = [row.find("{*}text").text for row in ElementTree.fromstring(text).findall("{*}g")]
        self.assertEqual(len(set(labels)), len(names) - 1)
        self.assertIn("norikv-cpp, default transport", labels)
        self.assertIn("norikv-cpp, h2, 2 connections", labels)
        self.assertEqual([name for name in names if name in text], [])

    def test_chart_conditions(self):
        """the chart names the conditions that change its figures, and only if they apply"""
        bars = [steady("norikv-grpc", 100, 8)]
        plain = chart.draw(harness.Workload("get", 64, 100), bars)
        special = chart.draw(harness.Workload("put", 0, 100, rate=500, nodes=3), bars, pinned=True, tls=True)
        for words in ("Writes with", "500 writes started per second", "3 minimal local servers", "over TLS", "client on one processor"):
            self.assertIn(words, special)
            self.assertNotIn(words, plain)

    def test_connections(self):
        """this client runs with more connections too, in rows of their own"""
        _, rows = run("--quick", "--connections", "2")
        self.check(rows, [*bench.PROGRAMS, "norikv-grpc x2", "norikv-h2 x2"])

    @unittest.skipUnless(hasattr(os, "sched_getaffinity") and len(os.sched_getaffinity(0)) > 1, "needs Linux and two processors")
    def test_pinned(self) -> None:
        """pinned, the server and the client have one processor each"""
        allowed = os.sched_getaffinity(0)
        with harness.servers(Path(build), 100) as where, harness.pinned(where):
            self.assertEqual([os.sched_getaffinity(0), os.sched_getaffinity(where.pids[0])], [{min(allowed)}, {max(allowed)}])
        self.assertEqual(os.sched_getaffinity(0), allowed)
        self.check(run("--quick", "--pinned")[1])

    def test_tls(self) -> None:
        """with TLS the server shows its certificate, and every contestant gets"""
        with tempfile.TemporaryDirectory() as folder, harness.tls(Path(folder)), harness.servers(Path(build), 100) as where:
            self.assertIn(ssl.get_server_certificate(("127.0.0.1", where.ports[0])), Path(folder, "server.pem").read_text(encoding="ascii"))
        self.check(run("--quick", "--tls")[1])

    def test_from_url(self) -> None:
        """a client from a URL reports its rate, and fails if it reads other values than it would write"""
        def read(value_bytes: int) -> str:
            with harness.servers(Path(build), value_bytes) as where:
                return harness.run([Path(build) / "from_url", f"norikv://127.0.0.1:{where.ports[0]}", "get_many", "100"], 60)[0]
        self.assertGreater(json.loads(read(100))["ops_per_s"], 0)
        with self.assertRaisesRegex(RuntimeError, "ended with 1"):
            read(99)

    def test_three_nodes(self):
        """keys go to three nodes, by every contestant that knows of nodes"""
        text, rows = run("--quick", "--nodes", "3")
        self.check(rows)
        self.assertIn("3 nodes", text)
        self.assertNotIn("h2load", [row["name"] for row in rows])

    def test_depth(self):
        """many operations in flight are compared with few"""
        text, rows = run("--depth", "--seconds", "0.5")
        self.check(rows, ["norikv-grpc", "norikv-h2", bench.BASELINE])
        self.assertIn("norikv-h2, 1,024 sent", text)
        self.assertIn("10,000 in flight against 64", text)
        for row in rows:
            self.assertGreater(row["cpu_ratio_to_few"], 0, row)

    def test_scale(self):
        """every sweep has its table"""
        text, rows = run("--scale", "--small")
        self.assertEqual(len({row["name"] for row in rows}), 8)
        for words in ("in flight", "by shards", "by nodes", "one leader has changed", "by subscribers", "every second", "memory", "nothing to do"):
            self.assertIn(words, text)
        for row in rows:
            for figure in ("session_ns", "cpu_ns", "event_us", "cpu_ms", "client"):
                self.assertGreater(row.get(figure, 1), 0, row)

    def test_sweep(self):
        """one sweep can run alone"""
        _, rows = run("--sweep", "subscribers", "--small")
        self.assertEqual({row["name"] for row in rows}, {"an event, by subscribers"})

    def test_open_loop(self):
        """arrivals come at the rate that was asked for"""
        text, rows = run("--open-loop", "--rate", "500", "--seconds", "0.5")
        self.check(rows, ["norikv-grpc", "norikv-h2", bench.BASELINE])
        self.assertIn("500 arrivals per second", text)
        for row in rows:
            self.assertGreater(row["ops_per_s"], 250, row)  # a busy machine lags
            self.assertLess(row["ops_per_s"], 1000, row)

    def test_micro(self):
        """the microbenchmarks run, and shard_of agrees with the textbook implementation"""
        if not (Path(build) / "micro").exists():
            self.skipTest("it was built without google-benchmark")
        self.assertEqual(bench.main([build, "--micro", "--seconds", "0.01", "--rounds", "1"]), 0)

    def test_left_out(self):
        """workloads and contestants above the limits are skipped"""
        self.assertEqual([str(one) for one in bench.workloads(bench.arguments(["x", "--in-flight", "4096", "--value-bytes", "1048576"]))], [])
        names = bench.Bench(Path(build), "x", 1, 1, 1).contestants(harness.Workload("get", 4096, 100))
        self.assertNotIn("raw-sync-stub", names)
        self.assertEqual("h2load" in names, shutil.which("h2load") is not None)

    def test_failure(self):
        """a contestant that fails ends the benchmark with its error message"""
        nobody = harness.Servers(pids=[1], ports=[1])
        with self.assertRaisesRegex(RuntimeError, "an operation failed"):
            bench.Bench(Path(build), "x", 0.1, 0.1, 1).measure(bench.BASELINE, harness.Workload("get", 1, 100), nobody)


if __name__ == "__main__":
    build = sys.argv.pop(1)
    report.main()

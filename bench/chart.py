"""Draws the relative rate and the CPU time of each contestant as an SVG bar chart (`./dev bench --chart FILE`).

The README shows the chart to people who have read nothing else, so it uses none of the benchmark's own names.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from harness import Figure, Workload, number

# In pixels: the longest range, the distance of rows, the first row, and where the bars of the two panels begin.
BAR, ROW, TOP = 192, 28, 88
RATE_LEFT, CPU_LEFT, WIDTH = 250, 520, 800
OURS, OTHERS, RANGE = "#54aeff", "#afb8c1", "#1f2328"

# h2load is not drawn, because it is no client: it repeats one prepared request.
LABELS = {
    "norikv-grpc": "norikv-cpp, default transport",
    "norikv-h2": "norikv-cpp, transport=h2",
    "raw-callback-stub": "generated gRPC stub, callbacks",
    "stub-on-loop": "generated gRPC stub, with libuv",
    "raw-sync-stub": "generated gRPC stub, blocking",
}
NOUNS = {"get": "read", "put": "write"}


@dataclass(frozen=True)
class Contestant:
    name: str
    ops_ratio: Figure  # to the callback stub's rate in the same round
    cpu_us_per_op: Figure

    @property
    def label(self) -> str | None:
        """None for a contestant that is not drawn."""
        program, _, connections = self.name.partition(" x")
        if connections:
            return f"{program.replace('norikv-', 'norikv-cpp, ')}, {connections} connections"
        return LABELS.get(program)


def conditions(workload: Workload, pinned: bool, tls: bool) -> str:
    """The line below the title, which says how the figures were measured."""
    noun = NOUNS[workload.op]
    load = f"{workload.rate:,.0f} {noun}s started per second" if workload.rate else f"{workload.in_flight:,} at a time"
    servers = "a minimal local server" if workload.nodes == 1 else f"{workload.nodes} minimal local servers"
    parts = [f"Values of {workload.value_bytes:,} bytes", load, f"{servers} (not NoriKV)"]
    if tls:
        parts.append("over TLS")
    if pinned:
        parts.append("client on one processor")
    return ", ".join(parts)


def bar(left: int, figure: Figure, largest: float, unit: str, colour: str) -> str:
    """A bar for the median, a line with two end marks for the range, and the median as text."""
    width, least, most = (round(BAR * value / largest) for value in (figure.median, figure.least, figure.most))
    return (f'<rect x="{left}" width="{width}" height="18" fill="{colour}"/>'
            f'<path d="M{left + least} 5v8m0-4H{left + most}m0-4v8" fill="none" stroke="{RANGE}"/>'
            f'<text x="{left + most + 6}" y="14">{number(figure.median)}{unit}</text>')


def draw(workload: Workload, measured: Sequence[Contestant], *, pinned: bool = False, tls: bool = False) -> str:
    """The chart has its own background, so that it can be read on dark pages too."""
    noun = NOUNS[workload.op]
    contestants = [one for one in measured if one.label]
    max_ratio = max(one.ops_ratio.most for one in contestants)
    max_cpu = max(one.cpu_us_per_op.most for one in contestants)
    height = TOP + ROW * len(contestants) + 44
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="13">',
             '<rect width="100%" height="100%" rx="6" fill="white"/>',
             f'<text x="16" y="26" font-size="15" font-weight="bold">{noun.capitalize()}s with norikv-cpp and with generated gRPC stubs</text>',
             f'<text x="16" y="46" fill="#57606a">{conditions(workload, pinned, tls)}</text>',
             f'<text x="{RATE_LEFT}" y="76">relative {noun} rate (more is better)</text>',
             f'<text x="{CPU_LEFT}" y="76">client CPU time per {noun} (less is better)</text>']
    for index, one in enumerate(sorted(contestants, key=lambda one: -one.ops_ratio.median)):
        colour = OURS if one.name.startswith("norikv") else OTHERS
        lines.append(f'<g transform="translate(0 {TOP + ROW * index})"><text x="16" y="14">{one.label}</text>'
                     + bar(RATE_LEFT, one.ops_ratio, max_ratio, "×", colour)
                     + bar(CPU_LEFT, one.cpu_us_per_op, max_cpu, " µs", colour) + "</g>")
    lines.append(f'<text x="{RATE_LEFT}" y="{height - 30}" fill="#57606a">Rates are relative to the stub with callbacks in the same round.</text>')
    lines.append(f'<text x="{RATE_LEFT}" y="{height - 12}" fill="#57606a">A bar is the median of all rounds, and its line is their range.</text>')
    return "\n".join([*lines, "</svg>", ""])

"""Draws the rate and the CPU time of each contestant as an SVG bar chart (`./dev bench --chart FILE`)."""

from collections.abc import Sequence
from dataclasses import dataclass
from html import escape

# In pixels: the longest bar, the distance of rows, the first row, and where the bars of the two panels begin.
BAR, ROW, TOP = 240, 28, 66
RATE_LEFT, CPU_LEFT, WIDTH = 150, 480, 800
OURS, OTHERS = "#0969da", "#8c959f"


@dataclass(frozen=True)
class Contestant:
    name: str
    ops_per_s: float
    cpu_us_per_op: float


def bar(left: int, share: float, label: str, colour: str) -> str:
    width = round(BAR * share)
    return f'<rect x="{left}" width="{width}" height="18" fill="{colour}"/><text x="{left + width + 6}" y="14">{label}</text>'


def draw(title: str, contestants: Sequence[Contestant]) -> str:
    """The chart has its own background, so that it can be read on dark pages too."""
    max_ops = max(one.ops_per_s for one in contestants)
    max_cpu = max(one.cpu_us_per_op for one in contestants)
    height = TOP + ROW * len(contestants) + 6
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="13">',
             '<rect width="100%" height="100%" rx="6" fill="white"/>',
             f'<text x="16" y="26" font-size="15" font-weight="bold">{escape(title)}</text>',
             f'<text x="{RATE_LEFT}" y="54">operations per second (more is better)</text>',
             f'<text x="{CPU_LEFT}" y="54">CPU time per operation (less is better)</text>']
    for index, one in enumerate(sorted(contestants, key=lambda one: -one.ops_per_s)):
        colour = OURS if one.name.startswith("norikv") else OTHERS
        lines.append(f'<g transform="translate(0 {TOP + ROW * index})"><text x="16" y="14">{escape(one.name)}</text>'
                     + bar(RATE_LEFT, one.ops_per_s / max_ops, f"{one.ops_per_s:,.0f}", colour)
                     + bar(CPU_LEFT, one.cpu_us_per_op / max_cpu, f"{one.cpu_us_per_op:,.1f} µs", colour) + "</g>")
    return "\n".join([*lines, "</svg>", ""])

#!/usr/bin/env python3
"""Prints how large programs are that use norikv, and how long they run: bench/README.md.

usage: NORIKV_URL=HOST:PORT footprint.py PROGRAM...

A program counts with its copy of libnorikv, both stripped. Its other libraries are those that the dynamic linker loads.
"""

import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from harness import number

RUNS = 31


def stripped_size(file: Path) -> int:
    with tempfile.NamedTemporaryFile() as copy:
        subprocess.run(["strip", "-o", copy.name, file], check=True)
        return Path(copy.name).stat().st_size


def loaded_libraries(program: Path) -> list[Path]:
    listing = subprocess.run(["ldd", program], check=True, capture_output=True, text=True).stdout
    return [Path(path).resolve() for path in re.findall(r"(/\S+) \(0x", listing)]


def run_time(program: Path) -> float:
    start = time.perf_counter()
    subprocess.run([program], check=True, stdout=subprocess.DEVNULL)
    return time.perf_counter() - start


def main() -> None:
    programs = [Path(name).resolve() for name in sys.argv[1:]]
    times: dict[Path, list[float]] = {program: [] for program in programs}
    for _ in range(RUNS):
        for program in programs:  # in turns, so that other load affects all alike
            times[program].append(run_time(program))
    for program in programs:
        libraries = loaded_libraries(program)
        own = [library for library in libraries if library.name.startswith("libnorikv")]
        others = [library for library in libraries if library not in own]
        print(f"{program}\n"
              f"  program and libnorikv  {number(sum(map(stripped_size, [program, *own])) / 1e6)} MB\n"
              f"  other libraries        {number(sum(map(stripped_size, others)) / 1e6)} MB in {len(others)} files\n"
              f"  median of {RUNS} runs      {number(statistics.median(times[program]) * 1000)} ms")


if __name__ == "__main__":
    main()

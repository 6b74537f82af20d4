"""The changelog's upgrade steps, as far as the examples and snippets of the last release need them."""

import shutil
from pathlib import Path
from typing import NamedTuple

from builds import note


class Step(NamedTuple):
    """Replaces each occurrence of a text in the files that match a pattern, such as "docs/*.md"."""

    files: str
    old: str
    new: str


# Each of these must mirror a step that CHANGELOG.md gives under "Unreleased".
STEPS: list[Step] = [
    Step("examples/*.cpp", ", .await_openings = true", ""),
]


def copy_with_steps(source: Path, copy: Path, steps: list[Step]) -> None:
    """Leaves out the library, so that nothing in the copy can use it by mistake."""
    shutil.rmtree(copy, ignore_errors=True)
    # The files get the current time, so that Ninja also notices a step that was withdrawn.
    shutil.copytree(source, copy, copy_function=shutil.copy,
                    ignore=lambda folder, _: ["build", "include", "src", "subprojects"] if Path(folder) == source else [])
    for step in steps:
        files = [file for file in copy.glob(step.files) if step.old in file.read_text(encoding="utf-8")]
        note(f"upgrade step: {step.old!r} becomes {step.new!r} in {len(files)} of {step.files}")
        for file in files:
            file.write_text(file.read_text(encoding="utf-8").replace(step.old, step.new), encoding="utf-8")

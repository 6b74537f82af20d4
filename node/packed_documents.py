"""The documents of the npm package: its README, and every file that links lead to from there."""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
README = Path("node/README.md")
# All other files have the same path in the package as in the repository.
MOVED = {README: Path("README.md"), Path("README.md"): Path("docs/overview.md")}
# Code comes first, so that nothing in it is taken for a link. The group is the path of a relative link.
CODE_OR_LINK = re.compile(r"(?s:```.*?```)|`[^`\n]*`|(?<=\]\()([^)#:\s]+)(?=[)#])")


def target(document: Path, link: str) -> Path:
    return Path(os.path.normpath(document.parent / link))


def linked_files() -> set[Path]:
    """Their paths in the repository. A link to a folder stands for its files."""
    found: set[Path] = set()
    waiting = [README]
    while waiting:
        path = waiting.pop()
        if (ROOT / path).is_dir():
            waiting += [path / child.name for child in (ROOT / path).iterdir()]
        elif path not in found:
            found.add(path)
            if path.suffix == ".md":
                waiting += [target(path, link) for link in CODE_OR_LINK.findall((ROOT / path).read_text()) if link]
    return found


def packed_text(document: Path) -> str:
    """The text of a document, with links that fit the package."""
    def relink(match: re.Match[str]) -> str:
        if not match[1]:
            return match[0]
        path = target(document, match[1])
        return os.path.relpath(MOVED.get(path, path), MOVED.get(document, document).parent)

    return CODE_OR_LINK.sub(relink, (ROOT / document).read_text())


def store(folder: Path) -> list[str]:
    """Copies the files into the folder of the package, and returns their paths there."""
    places = {path: MOVED.get(path, path) for path in linked_files()}
    for path, place in places.items():
        (folder / place).parent.mkdir(parents=True, exist_ok=True)
        if path.suffix == ".md":
            (folder / place).write_text(packed_text(path))
        else:
            shutil.copy(ROOT / path, folder / place)
    return sorted(place.as_posix() for place in places.values())

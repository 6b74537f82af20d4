"""The compilers that tests call themselves."""

import os
import shlex

# Tests change the variable later.
CHOSEN = os.environ.get("CXX", "")


def command(name: str) -> list[str]:
    """The system's c++ and g++ may be too old, so the GCC that the user has named in CXX takes their place."""
    return shlex.split(CHOSEN) if name in ("c++", "g++") and CHOSEN and "clang" not in CHOSEN else [name]

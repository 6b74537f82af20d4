#!/usr/bin/env bash
# in_debian.sh FOLDER COMMAND...: runs a command in a minimal Debian 13 that shares FOLDER with this system. It needs root.
set -euo pipefail
# shellcheck source=tests/platforms/minimal_debian.sh
. "$(dirname "$0")/../minimal_debian.sh"

# These are the packages that docs/building.md lists for wraps, and the compiler version of our cross builds. FOLDER has the other tools.
install_debian trixie g++,g++-12,meson,ninja-build,git,ca-certificates,perl,make
in_debian "$1" env --ignore-environment PATH=/usr/bin HOME="$1" LANG=C.UTF-8 "${@:2}"

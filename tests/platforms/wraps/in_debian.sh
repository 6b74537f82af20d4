#!/usr/bin/env bash
# in_debian.sh FOLDER COMMAND...: runs a command in a minimal Debian 13 that shares FOLDER with this system. It needs root.
set -euo pipefail
# shellcheck source=tests/platforms/minimal_debian.sh
. "$(dirname "$0")/../minimal_debian.sh"

# These are the packages that docs/building.md lists for wraps. FOLDER has the other tools.
install_debian trixie g++,meson,ninja-build,git,ca-certificates,perl,make
in_debian "$1" env --ignore-environment PATH=/usr/bin HOME="$1" LANG=C.UTF-8 "${@:2}"

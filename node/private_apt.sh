#!/usr/bin/env bash
# private_apt.sh DIR KIND COMMAND...: runs apt-get or apt-cache on package lists in DIR, so that the system's configuration
# needs no entries for sources or other architectures, and is not changed. KIND is `source` or an architecture.
set -euo pipefail
mkdir -p "$1"/{lists,parts,archives}
dir=$(cd "$1" && pwd) kind=$2
options=(-q -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$dir/parts" -o "Dir::State::Lists=$dir/lists"
  -o "Dir::State::Status=$dir/status" -o "Dir::Cache=$dir" -o APT::Sandbox::User= -o Debug::NoLocking=true)
edit=
if [[ $kind == source ]]; then
  edit='s/^\(Types: *\)deb$/\1deb-src/; s/^deb /deb-src /'
else
  options+=(-o "APT::Architecture=$kind" -o "APT::Architectures=$kind")
fi
touch "$dir/status"
for file in /etc/apt/sources.list /etc/apt/sources.list.d/{debian,ubuntu}.{list,sources}; do
  [[ ! -f $file ]] || sed "$edit" "$file" >"$dir/parts/${file##*/}"
done
exec "$3" "${options[@]}" "${@:4}"

#!/usr/bin/env bash
# static_libraries.sh DIR: compiles the libraries that Debian and Ubuntu do not have as static ones for use in a shared library,
# from the distribution's source packages, in the versions of the installed headers. DIR/pkgconfig then describes them, and
# DIR/LICENSES has the licences of all libraries that are linked statically.
set -euo pipefail
mkdir -p "$1"
cd "$1"
[[ ! -f done ]] || exit 0

# Uses private apt lists, so that the system's configuration needs no deb-src entries and is not changed.
mkdir -p apt/lists apt/parts
for file in /etc/apt/sources.list /etc/apt/sources.list.d/{debian,ubuntu}.{list,sources}; do
  [[ ! -f $file ]] || sed 's/^\(Types: *\)deb$/\1deb-src/; s/^deb /deb-src /' "$file" >"apt/parts/${file##*/}"
done
options=(-q -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$PWD/apt/parts" -o "Dir::State::Lists=$PWD/apt/lists"
  -o "Dir::Cache=$PWD/apt" -o APT::Sandbox::User=)
apt-get "${options[@]}" update
apt-get "${options[@]}" source fmtlib nghttp2 protobuf

# archive SOURCE TARGET MODULE ARGS...: compiles one library, and derives its .pc file from the system's.
archive() {
  local source=$1 target=$2 module=$3
  shift 3
  cmake -S "$source" -B "build-$module" -G Ninja -DCMAKE_BUILD_TYPE=Release -DCMAKE_POSITION_INDEPENDENT_CODE=ON \
    -DCMAKE_CXX_FLAGS=-w "$@"
  cmake --build "build-$module" --target "$target"
  mkdir -p lib pkgconfig
  find "build-$module" -name "lib${module#lib}*.a" -exec cp {} "lib/lib${module#lib}.a" ';'
  sed "s|^libdir=.*|libdir=$PWD/lib|" "$(pkg-config --variable=pcfiledir "$module")/$module.pc" >"pkgconfig/$module.pc"
}
archive nghttp2-*/ nghttp2_static libnghttp2 -DENABLE_LIB_ONLY=ON -DENABLE_STATIC_LIB=ON -DENABLE_SHARED_LIB=OFF
archive protobuf-*/ libprotobuf-lite protobuf-lite -Dprotobuf_BUILD_TESTS=OFF -Dprotobuf_BUILD_PROTOC_BINARIES=OFF
archive fmtlib-*/ fmt fmt -DFMT_TEST=OFF -DFMT_DOC=OFF

# The add-on calls the libuv of the Node that loads it, so it needs the headers alone.
grep -v '^Libs' "$(pkg-config --variable=pcfiledir libuv)/libuv.pc" >pkgconfig/libuv.pc

cat /usr/share/doc/{libexpected,libfmt,libnghttp2,libprotobuf,libssl,libxxhash,zlib1g}-dev/copyright >LICENSES
touch done

#!/bin/sh
# Compiles the package into node/dist, with the libraries of this system. Package managers run it when they install from
# a git address.
set -eu
cd "$(dirname "$0")/../.."
dir=$PWD/build-npm

explain() {
  cat >&2 <<'EOF'

norikv: the add-on could not be compiled. Install its tools and libraries, and try again.
  Debian, Ubuntu: sudo apt-get install g++ meson ninja-build pkg-config python3 protobuf-compiler libprotobuf-dev libssl-dev libnghttp2-dev zlib1g-dev libxxhash-dev libfmt-dev libexpected-dev
  macOS:          brew install meson ninja pkgconf protobuf openssl libnghttp2 xxhash fmt tl-expected
Or run `./dev node` in a clone, and install the file build-node/package/norikv-*.tgz, which needs no compiler.
EOF
}
trap explain EXIT

for tool in meson ninja pkg-config python3 node npm; do
  command -v $tool >/dev/null || { echo "norikv: $tool is missing" >&2; exit 1; }
done
headers=$(node -p 'path.resolve(fs.realpathSync(process.execPath), "../../include/node")')
[ -f "$headers/node_api.h" ] || { echo "norikv: Node's headers are missing in $headers; install Node 26 or later with its headers" >&2; exit 1; }

# The add-on must call the libuv of the Node that loads it, so it gets headers and no library. They are copied, because
# Node's folder also has headers of OpenSSL and zlib.
rm -rf "$dir"
mkdir -p "$dir/libuv"
[ ! -f "$headers/uv.h" ] || cp -RL "$headers"/uv* "$dir/libuv"
cat >"$dir/libuv/libuv.pc" <<EOF
Name: libuv
Description: the headers of Node's libuv
Version: $(node -p process.versions.uv)
Cflags: -I\${pcfiledir}
EOF

# The output of `npm pack` must stay free of other text.
exec >&2
sh node/git/own_copies.sh "$dir/copies"
PKG_CONFIG_PATH=$dir/libuv:$dir/copies${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH} meson setup "$dir" -Ddebug=false -Ddefault_library=static \
  -Dnode=enabled -Dgrpc=disabled -Dcli=disabled -Dexamples=disabled -Dprometheus=disabled -Dtests=disabled
ninja -C "$dir" node/norikv_node.node
trap - EXIT

python3 node/package.py "$dir/package" "$dir/node/norikv_node.node"
rm -rf node/dist
cp -R "$dir/package/dist" node/dist

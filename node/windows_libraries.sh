#!/usr/bin/env bash
# windows_libraries.sh DIR: cross-compiles the static libraries for Windows x64 with MinGW-w64, from Debian's source packages.
# It installs conda-forge's GCC in DIR/gcc, makes the import library of node.exe, and writes Meson's DIR/cross.ini. A library that
# is there is kept.
set -euo pipefail
apt=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/private_apt.sh
mkdir -p "$1"/{include,lib,pkgconfig}
cd "$1"
tool=$PWD/gcc/bin/x86_64-w64-mingw32
[[ -x $tool-g++ ]] || micromamba create --yes --quiet --prefix "$PWD/gcc" --override-channels --channel conda-forge gxx_impl_win-64=15

# describe MODULE VERSION LIBRARIES [FLAGS]
describe() {
  printf 'Name: %s\nDescription: for Windows\nVersion: %s\nLibs: -L%s %s\nCflags: -isystem%s %s\n' \
    "$1" "$2" "$PWD/lib" "$3" "$PWD/include" "${4:-}" >"pkgconfig/$1.pc"
}

# fetch PACKAGE [OPTION...]: unpacks or downloads a source package, and records its version for notices.py.
fetch() {
  [[ -n ${updated:-} ]] || "$apt" apt source apt-get update
  updated=yes
  version=$("$apt" apt source apt-cache showsrc --only-source "$1" | sed -n 's/^Version: //p' | sort -V | tail -n 1)
  "$apt" apt source apt-get source --only-source "${@:2}" "$1=$version"
  echo "$version" >"$1.version"
  version=${version%%[-+]*}
}

# archive SOURCE TARGET NAME ARGS...: compiles lib/libNAME.a with CMake.
archive() {
  local source=$1 target=$2 name=$3
  shift 3
  # Some of these sources declare a version of CMake that is older than CMake 4 accepts.
  cmake -S "$source" -B "build-$name" -G Ninja -DCMAKE_BUILD_TYPE=Release -DCMAKE_SYSTEM_NAME=Windows \
    -DCMAKE_{C,CXX}_FLAGS=-w -DCMAKE_{C,CXX}_FLAGS_RELEASE='-O2 -DNDEBUG' -DCMAKE_POLICY_VERSION_MINIMUM=3.5 \
    -DCMAKE_C_COMPILER="$tool-gcc" -DCMAKE_CXX_COMPILER="$tool-g++" -DCMAKE_RC_COMPILER="$tool-windres" "$@"
  cmake --build "build-$name" --target "$target"
  find "build-$name" -name "lib$name*.a" -exec cp {} "lib/lib$name.a" ';'
}

if [[ ! -f pkgconfig/libuv.pc ]]; then
  fetch libuv1
  archive libuv1-*/ uv_a uv -DLIBUV_BUILD_TESTS=OFF
  cp -R libuv1-*/include/* include
  describe libuv "$version" '-luv -lpsapi -luser32 -ladvapi32 -liphlpapi -luserenv -lws2_32'
fi
if [[ ! -f pkgconfig/libnghttp2.pc ]]; then
  fetch nghttp2
  # Version 1.52 does not link if it finds both clock_gettime and the clock of Windows.
  archive nghttp2-*/ nghttp2_static nghttp2 -DENABLE_LIB_ONLY=ON -DENABLE_STATIC_LIB=ON -DENABLE_SHARED_LIB=OFF \
    -DBUILD_STATIC_LIBS=ON -DBUILD_SHARED_LIBS=OFF -DBUILD_TESTING=OFF -DHAVE_CLOCK_GETTIME=0
  mkdir -p include/nghttp2
  cp nghttp2-*/lib/includes/nghttp2/nghttp2.h build-nghttp2/lib/includes/nghttp2/nghttp2ver.h include/nghttp2
  describe libnghttp2 "$version" -lnghttp2 -DNGHTTP2_STATICLIB
fi
if [[ ! -f pkgconfig/protobuf-lite.pc ]]; then
  fetch protobuf
  archive protobuf-*/ libprotobuf-lite protobuf-lite -Dprotobuf_{BUILD_TESTS,BUILD_PROTOC_BINARIES,WITH_ZLIB}=OFF
  ln -sfn "$PWD"/protobuf-*/src/google include/google
  describe protobuf-lite "$version" -lprotobuf-lite
fi
if [[ ! -f pkgconfig/fmt.pc ]]; then
  fetch fmtlib
  archive fmtlib-*/ fmt fmt -DFMT_TEST=OFF -DFMT_DOC=OFF
  cp -R fmtlib-*/include/fmt include
  describe fmt "$version" -lfmt
fi
if [[ ! -f pkgconfig/openssl.pc ]]; then
  # The upstream archive alone: Debian follows its releases, and the patches are for Debian's own builds.
  fetch openssl --download-only --tar-only
  tar -xf "openssl_$version.orig.tar.gz"
  # It loads no configuration and no module, because on Windows any user may be able to create their default folders.
  (cd "openssl-$version" &&
    ./Configure mingw64 CC="$tool-gcc" AR="$tool-ar" RANLIB="$tool-ranlib" CFLAGS='-O2 -w' \
      --openssldir='C:/Program Files/Common Files/SSL' no-{autoload-config,dso,engine,module,shared,tests,ui-console} \
      no-{aria,bf,blake2,camellia,cast,cmp,cms,comp,ct,des,dsa,dtls,ec2m,idea,legacy,md4,ocb,ocsp,rc2,rc4,rmd160} \
      no-{scrypt,seed,siphash,siv,sm2,sm3,sm4,srp,srtp,ts,whirlpool} &&
    make -s build_generated && make -s -j "$(nproc)" libssl.a libcrypto.a)
  cp "openssl-$version"/lib{ssl,crypto}.a lib
  cp -R "openssl-$version/include/openssl" include
  describe openssl "$version" '-lssl -lcrypto -lws2_32 -lcrypt32'
fi
if [[ ! -f pkgconfig/zlib.pc ]]; then
  fetch zlib
  (cd zlib-*/ && "$tool-gcc" -O2 -w -c ./*.c && "$tool-ar" rcs ../lib/libz.a ./*.o && cp zconf.h zlib.h ../include)
  describe zlib "$(sed -n 's/^#define ZLIB_VERSION "\(.*\)"/\1/p' include/zlib.h)" -lz
fi

# These are only headers.
ln -sf /usr/include/{tl,xxhash.h,catch2} include
describe libxxhash "$(pkg-config --modversion libxxhash)" ''
describe catch2 "$(pkg-config --modversion catch2)" ''

# The add-on calls Node-API and libuv in node.exe. It imports only those of these names that it uses.
if [[ ! -f pkgconfig/node-exe.pc ]]; then
  headers=$(node -p 'path.resolve(fs.realpathSync(process.execPath), "../../include/node")')
  {
    printf 'NAME node.exe\nEXPORTS\n'
    grep -ohE '\b(napi|node_api|uv)_\w+\(' "$headers"/{js_native_api,node_api}.h include/uv.h | tr -d '(' | sort -u
  } >node.def
  "$tool-dlltool" --input-def node.def --dllname node.exe --output-lib lib/libnode-exe.a
  describe node-exe 1 -lnode-exe -DBUILDING_NODE_EXTENSION
fi

# GNU's linker takes minutes for a test program, and this compiler ignores -fuse-ld=lld.
printf '*linker:\nld.lld\n' >lld.specs
cat >cross.ini <<END
[binaries]
cpp = ['$tool-g++', '-specs=$PWD/lld.specs', '-fno-use-linker-plugin', '-isystem$PWD/include']
ar = '$tool-ar'
strip = '$tool-strip'
pkgconfig = 'pkg-config'
[properties]
pkg_config_libdir = '$PWD/pkgconfig'
needs_exe_wrapper = true
[built-in options]
cpp_link_args = ['-static']
# A DLL would get a second copy of the static libuv, which the program's loop does not initialise.
default_library = 'static'
[host_machine]
system = 'windows'
cpu_family = 'x86_64'
cpu = 'x86_64'
endian = 'little'
END

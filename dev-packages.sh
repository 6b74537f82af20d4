# The part of ./dev that finds and installs packages. ./dev reads this file, and gives it `note`, `fail` and `logged`.
# shellcheck shell=bash disable=SC2034  # ./dev uses the variables

# Debian package | how to detect it | purpose | Homebrew's package, if its name differs
# Every build needs these. A command adds to them what else it uses.
needs='
g++|command:c++|compiles the library|llvm
meson|command:meson|the build system, 1.0 or later
ninja-build|command:ninja|runs the build|ninja
pkg-config|command:pkg-config|finds the libraries|pkgconf
python3|command:python3|runs Meson and the tests|python
libuv1-dev|module:libuv|the event loop|libuv
libssl-dev|module:openssl|checks certificates|openssl
libnghttp2-dev|module:libnghttp2|the transport h2|libnghttp2
zlib1g-dev|header:zlib.h|compressed replies of the transport h2|zlib
libgrpc++-dev|module:grpc++|the transport grpc, and the test cluster|grpc
libprotobuf-dev|module:protobuf|the wire format|protobuf
protobuf-compiler|command:protoc|generates the wire format|protobuf
libxxhash-dev|module:libxxhash|the hash that places keys|xxhash
libfmt-dev|module:fmt|text formatting|fmt
libexpected-dev|header:tl/expected.hpp|the result type of every callback|tl-expected
'
cli_needs='
libcli11-dev|header:CLI/CLI.hpp|command lines of the command norikv|cli11
nlohmann-json3-dev|module:nlohmann_json|JSON of the command norikv|nlohmann-json
'
stub_needs='
protobuf-compiler-grpc|command:grpc_cpp_plugin|generates the gRPC stubs of the tests and benchmarks|grpc
'
test_program_needs=$stub_needs'
catch2|module:catch2|the tests
'
metrics_needs='
prometheus-cpp-dev|module:prometheus-cpp-core|the metrics of norikv-prometheus|prometheus-cpp
'
glib_needs='
libglib2.0-dev|module:glib-2.0|the example of the client in another event loop|glib
'
openssl_needs='
openssl|command:openssl|makes the certificates of the tests
'
cmake_needs='
cmake|command:cmake|tests the CMake package, and builds static libraries for Node
'
library_test_needs=$test_program_needs$openssl_needs
test_needs=$cli_needs$library_test_needs$metrics_needs$glib_needs$cmake_needs
# No command demands these, but Meson uses them if they are there.
optional='
libasio-dev|header:asio.hpp
libllhttp-dev|module:libllhttp
libhttp-parser-dev|header:http_parser.h
nodejs|node:node_api.h
opentelemetry-cpp-dev|module:opentelemetry_trace
protobuf-compiler|file:/usr/bin/protoc
protobuf-compiler-grpc|file:/usr/bin/grpc_cpp_plugin
'
source_needs='
dpkg-dev|command:dpkg-source|unpacks source packages, and brings make and perl for OpenSSL
'
zstd_needs='
libzstd-dev|module:libzstd|the static OpenSSL of Debian 13 uses it|zstd
'
patchelf_needs='
patchelf|command:patchelf|removes the folders of the compiler from the package for Node
'
micro_needs='
libbenchmark-dev|module:benchmark|./dev bench --micro|google-benchmark
'
h2load_needs='
nghttp2-client|command:h2load|what ./dev bench compares the transport h2 with|nghttp2
'
lint_needs='
python3-venv|python:ensurepip|installs the linters for Python, and clang-format where the system lacks it|python
'
proxy_needs='
nginx|sbin:nginx|the tests behind proxies
haproxy|sbin:haproxy|the tests behind proxies
'
venv_needs='
python3-venv|python:ensurepip|installs the newest Meson and the validators of the deployment files|python
'
deploy_needs=$venv_needs'
shellcheck|command:shellcheck|checks the start script
'
mingw_needs='
mingw-w64-common|package:mingw-w64-common|has the notices of the runtime of MinGW-w64
lld|command:ld.lld|links for Windows
'$source_needs
wine_needs='
mmdebstrap|command:mmdebstrap|extracts the Wine of Debian 13 into a folder
bubblewrap|command:bwrap|runs that Wine
'
qemu_needs='
qemu-user|command:qemu-aarch64|runs programs for arm64
'
platform_needs='
python3-venv|python:ensurepip|installs Zig, which compiles for musl and macOS
'$source_needs
debian_needs='
debootstrap|sbin:debootstrap|installs a minimal Debian in a folder
debian-archive-keyring|file:/usr/share/keyrings/debian-archive-keyring.gpg|checks its packages
'

# Apple's compiler does not search Homebrew's headers.
if [[ $(uname) == Darwin ]] && command -v brew >/dev/null; then
  export CPLUS_INCLUDE_PATH=${CPLUS_INCLUDE_PATH:+$CPLUS_INCLUDE_PATH:}$(brew --prefix)/include
  # Its llvm@14 is not on PATH, and its programs have no version in their names.
  PATH=$PATH:$(brew --prefix)/opt/llvm@14/bin
fi

# Without a limit, pkgconf 1.8 takes up to minutes to visit all that gRPC requires.
shallow() { PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH=1 "$@"; }

probe() {
  case $1 in
    command:*) command -v "${1#command:}" >/dev/null ;;
    sbin:*) PATH=$PATH:/usr/sbin command -v "${1#sbin:}" >/dev/null ;;
    file:*) [[ -f ${1#file:} ]] ;;
    python:*) python3 -c "import ${1#python:}" 2>/dev/null ;;
    package:*) dpkg --status "${1#package:}" >/dev/null 2>&1 ;;
    module:*) command -v pkg-config >/dev/null && shallow pkg-config --exists "${1#module:}" ;;
    node:*) [[ -f $(node -p 'path.resolve(fs.realpathSync(process.execPath), "../../include/node")' 2>/dev/null)/${1#node:} ]] ;;
    header:*) command -v c++ >/dev/null &&
      c++ -E -x c++ - <<<"#if !__has_include(<${1#header:}>)"$'\n#error\n#endif' >/dev/null 2>&1 ;;
  esac
}

# The probes that have run, by result, each between spaces: bash 3.2 has no associative arrays. A subshell would lose
# what it adds, so the functions of this file set variables instead of printing their results.
probes_passed=' ' probes_failed=' '

# present PROBE: probes only once, because some probes start a compiler or Node.
present() {
  [[ $probes_passed != *" $1 "* ]] || return 0
  [[ $probes_failed != *" $1 "* ]] || return 1
  if probe "$1"; then
    probes_passed+="$1 "
  else
    probes_failed+="$1 "
    return 1
  fi
}

# find_missing NEEDS: sets the array `missing` to the packages that are not installed.
find_missing() {
  local package detection
  missing=()
  while IFS='|' read -r package detection _; do
    [[ -z $package ]] || present "$detection" || missing+=("$package")
  done <<<"$1"
}

# all_present NEEDS
all_present() {
  local missing
  find_missing "$1"
  [[ ${#missing[@]} -eq 0 ]]
}

as_root() {
  if [[ $(id -u) == 0 ]]; then "$@"; else sudo "$@"; fi
}

can_install() { command -v apt-get >/dev/null && { [[ $(id -u) == 0 ]] || command -v sudo >/dev/null; }; }

package_log=build/dev-logs/packages.log
apt_get() { as_root env DEBIAN_FRONTEND=noninteractive apt-get "$@" >>$package_log 2>&1 </dev/null; }

apt_install() {
  probes_failed=' ' # a package may also bring others that were missing
  apt_get install -y --no-install-recommends "$@"
}

install_packages() {
  : >$package_log
  { apt_get update && apt_install "$@"; } ||
    { tail -n 30 $package_log >&2; fail "could not install: $* (full log: $package_log)"; }
}

# try_to_install PACKAGES...: installs the first of them that the system offers. False if there is none.
try_to_install() {
  local package
  mkdir -p build/dev-logs
  { can_install && apt_get update; } || return 1
  for package in "$@"; do
    apt_install "$package" || continue
    note "installed $package"
    return 0
  done
  return 1
}

has_http_parser() { present module:libllhttp || present header:http_parser.h; }

# Debian 12 has only the second parser.
try_http_parser() {
  has_http_parser || try_to_install libllhttp-dev libhttp-parser-dev ||
    note "dev: the example http_service is left out, because llhttp is not installed"
}

# try_generator PROGRAM MODULE PACKAGE: Debian's library needs Debian's generator, and the one in the PATH may be conda's.
# The build goes on if the package can't be installed, because the other program may work.
try_generator() {
  local found version
  if ! present command:apt-get || present "package:$3"; then return 0; fi
  [[ $(shallow pkg-config --variable=prefix "$2") == /usr ]] || return 0
  found=$(command -v "$1")
  # The plugin does not report a version, so the protoc beside it is asked. Its last number may differ.
  version=$("${found%/*}/protoc" --version 2>/dev/null) || true
  [[ "libprotoc $(shallow pkg-config --modversion protobuf)" != "${version%.*}".* ]] || return 0
  try_to_install "$3" ||
    note "dev: warning: $found may not match the system's libraries. If the build fails, install the package $3."
}

# Exits if a needed library is installed, but only a later pkg-config in the PATH finds it. Conda's pkg-config searches only
# its own environment. If the system's comes first, installing the library is the remedy.
check_pkg_config() {
  local detection other
  [[ ! $(command -v pkg-config) -ef /usr/bin/pkg-config ]] || return 0
  while IFS='|' read -r _ detection _; do
    if [[ $detection != module:* ]] || present "$detection"; then continue; fi
    while read -r other; do
      shallow "$other" --exists "${detection#module:}" || continue
      fail "$(command -v pkg-config) comes first in the PATH and does not find ${detection#module:}, but $other does." \
        "Leave the environment of the first one (for conda: conda deactivate), or repeat the command as" \
        "PATH=\"${other%/*}:\$PATH\" ./dev ..."
    done < <(type -ap pkg-config | tail -n +2)
  done <<<"$needs"
}

# Installs what the variable `needs` lists. Where it can't, it names the missing packages and exits.
ensure_packages() {
  local missing package purpose formula names=Debian
  mkdir -p build/dev-logs
  find_missing "$needs"
  [[ ${#missing[@]} -gt 0 ]] || return 0
  check_pkg_config
  if can_install; then
    note "installing ${missing[*]}"
    install_packages "${missing[@]}"
    find_missing "$needs"
    [[ ${#missing[@]} -gt 0 ]] || return 0
    check_pkg_config
  fi
  [[ $(uname) != Darwin ]] || names=Homebrew
  note "dev: install these missing packages ($names names):"
  while IFS='|' read -r package _ purpose formula; do
    [[ " ${missing[*]} " == *" $package "* ]] || continue
    [[ $names == Debian ]] || package=${formula:-$package}
    note "$(printf '  %-24s %s' "$package" "$purpose")"
  done <<<"$needs"
  exit 1
}

# is_older VERSION MAJOR: false for a text that is no version.
is_older() { [[ $1 =~ ^v?([0-9]+) ]] && ((BASH_REMATCH[1] < $2)); }

check_versions() {
  local version macros compiler=g++ macro=__GNUC__ oldest=16
  macros=$(${CXX:-c++} -dM -E -x c++ /dev/null 2>/dev/null) || true
  [[ $macros != *__clang_major__* ]] || compiler=clang macro=__clang_major__ oldest=22
  version=$(sed -n "s/^#define $macro //p" <<<"$macros")
  ! is_older "$version" $oldest ||
    note "dev: warning: $compiler $version is too old, and the build may fail. Install $compiler $oldest or later, delete the" \
      "folder $1, and name the compiler in the variable CXX."
  version=$(meson --version 2>/dev/null) || true
  ! is_older "$version" 1 ||
    fail "Meson $version is too old: 1.0 or later is needed. Install the package pipx, run 'pipx install meson' and" \
      "'pipx ensurepath', and open a new shell. The libraries of this system may be too old as well. Debian 12 and" \
      "Ubuntu 24.04 have the versions that docs/compatibility.md lists."
}

require_node() {
  local advice='install Node 26 or later with its headers, for example from nodejs.org'
  { present command:node && present command:npm; } || fail "node or npm is missing: $advice"
  ! is_older "$(node --version)" 26 || fail "Node $(node --version) is too old: $advice"
}

require_micromamba() {
  present command:micromamba ||
    fail "$1 needs the program micromamba on PATH. It is one file: bin/micromamba in conda-forge's package micromamba"
}

# Sets `formatter`. Other versions than 14 format differently. Where the system does not offer it, as on Debian 13, it
# comes from PyPI.
find_formatter() {
  local own=$PWD/build/lint/formatter needs=$lint_needs
  present command:clang-format-14 || [[ -x $own/bin/clang-format ]] || try_to_install clang-format-14 || true
  if present command:clang-format-14; then
    formatter=clang-format-14
    return 0
  fi
  formatter=$own/bin/clang-format
  [[ ! -x $formatter ]] || return 0
  ensure_packages
  logged build/dev-logs/formatter.log python3 -m venv "$own"
  logged build/dev-logs/formatter.log "$own/bin/pip" install clang-format==14.0.6
}

# Sets `tidier`.
find_tidier() {
  present command:clang-tidy-22 || try_to_install clang-tidy-22 || true
  if present command:clang-tidy-22; then
    tidier=clang-tidy-22
  elif present command:clang-tidy; then
    tidier=clang-tidy
  else
    fail "clang-tidy is missing: install version 22"
  fi
}

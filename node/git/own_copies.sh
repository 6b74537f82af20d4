#!/bin/sh
# own_copies.sh DIR: writes pkg-config files to DIR that link the system's static OpenSSL, nghttp2 and zlib.
# Node exports its own copies of them. On Linux these take precedence over shared libraries, so that an add-on would
# call a mixture of both.
set -eu
mkdir -p "$1"
[ "$(uname)" = Linux ] || exit 0
dir=$(cd "$1" && pwd)
cd "$dir"

# Debian compiles nghttp2's archive for programs. A shared library can't link its reference to stderr, which only an
# unused debugging function has, so the copy refers to a variable of its own.
without_stderr() {
  echo 'void* nghttp2_no_stderr;' | ${CC:-cc} -x c -fPIC -c - -o no_stderr.o &&
    objcopy --redefine-sym stderr=nghttp2_no_stderr "$1" && ar rs "$1" no_stderr.o
}

# use_archives MODULE LIBRARY...
use_archives() {
  module=$1
  shift
  libs=$(pkg-config --static --libs "$module") || return
  for name in "$@"; do
    cp "$(pkg-config --variable=libdir "$module")/lib$name.a" . && chmod u+w "lib$name.a" || return
    [ "$name" != nghttp2 ] || without_stderr "lib$name.a" || return
    ${CC:-cc} -shared -o probe.so -Wl,--exclude-libs,ALL,--whole-archive "lib$name.a" -Wl,--no-whole-archive || return
  done
  for name in "$@" $copied; do libs=$(echo "$libs " | sed "s|-l$name |\${pcfiledir}/lib$name.a |g"); done
  copied="$copied $*"
  cat >"$module.pc" <<END
Name: $module
Description: a static copy
Version: $(pkg-config --modversion "$module")
Cflags: $(pkg-config --cflags "$module")
Libs: $libs
END
}

copied=
for each in 'zlib z' 'openssl ssl crypto' 'libnghttp2 nghttp2'; do # OpenSSL can need zlib
  # shellcheck disable=SC2086  # the arguments are words
  use_archives $each 2>>log ||
    echo "norikv: warning: ${each%% *} has no usable static library, so the add-on will call Node's copy where it can." \
      "Install the static library, or use the tarball (docs/reference.md#installing-from-git)." >&2
done

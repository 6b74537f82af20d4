#!/usr/bin/env bash
# debian.sh SUITE BUNDLE GCC: in a minimal Debian, an ordinary user with sudo clones the git bundle, and runs the commands at the
# top of the README. Then the user links the command as `./dev node` does, which needs no Node. The folder GCC becomes that user's
# ~/gcc-16. It needs root; `./dev platforms debian` calls it.
set -euo pipefail
suite=$1 bundle=$2 gcc=$3
# shellcheck source=tests/platforms/minimal_debian.sh
. "$(dirname "$0")/minimal_debian.sh"

install_debian "$suite" git,sudo
chroot "$system" useradd --create-home --shell /bin/bash user
echo 'user ALL=(ALL) NOPASSWD: ALL' >"$system/etc/sudoers.d/user"
install -m 644 "$bundle" "$system/norikv.bundle"
cp -a "$gcc" "$system/home/user/gcc-16"

cat >"$system/commands" <<'EOF'
set -eu
git -c advice.detachedHead=false -c init.defaultBranch=main clone --quiet /norikv.bundle norikv
cd norikv
sed -n '/^```$/,/^```$/{/^```$/!p}; /^```cpp$/q' README.md >../readme-commands
test "$(grep -c '^\./dev ' ../readme-commands)" = 2
eval "$(sed -n '/^## GCC 16$/,/^## P/{/^export /p}' docs/building.md)"
echo "as $(id -un) on $(. /etc/os-release && echo "$PRETTY_NAME")"
bash -ex ../readme-commands
grep '^C++ compiler for the host machine: .* 16\.' build/dev-logs/setup.log
./dev cli --version
sudo apt-get install -qq --no-install-recommends cmake dpkg-dev libzstd-dev >/dev/null
node/static_libraries.sh build-node/libraries >build/dev-logs/static-libraries.log
python3 node/command/link.py build build-node/libraries build-node/norikv
build-node/norikv --version
EOF
chmod 644 "$system/commands"

in_debian "" su --login user --command "bash /commands"

#!/usr/bin/env bash
# debian.sh SUITE BUNDLE: installs a minimal Debian in a temporary folder. There an ordinary user with sudo clones the git
# bundle, and runs the commands at the top of the README. It needs root; `./dev platforms debian` calls it.
set -euo pipefail
suite=$1 bundle=$2
PATH=$PATH:/usr/sbin
# /tmp is often in memory, and mounted with options under which sudo does not work.
folder=$(mktemp -d /var/tmp/norikv-debian.XXXXXX)
system=$folder/system

clean_up() {
  case $? in
    0 | 130) rm -rf --one-file-system "$folder" ;;
    *) echo "The system and its logs are kept in $folder. Remove that folder as root." >&2 ;;
  esac
}
trap clean_up EXIT
trap 'exit 130' INT

# The command's mounts and processes end with it, so that none is left when the folder is removed.
contained() { unshare --mount --pid --fork --kill-child "$@"; }

echo "installing Debian $suite"
if ! contained --mount-proc debootstrap --variant=minbase --include=git,sudo "$suite" "$system" >"$folder/log" 2>&1; then
  tail -n 20 "$folder/log" >&2
  exit 1
fi
# An installer writes the first file, and a container has the second, which keeps packages from starting services.
printf '127.0.0.1 localhost %s\n::1 localhost\n' "$(uname -n)" >"$system/etc/hosts"
install -m 755 /dev/stdin "$system/usr/sbin/policy-rc.d" <<<$'#!/bin/sh\nexit 101'
chroot "$system" useradd --create-home --shell /bin/bash user
echo 'user ALL=(ALL) NOPASSWD: ALL' >"$system/etc/sudoers.d/user"
install -m 644 "$bundle" "$system/norikv.bundle"

cat >"$system/commands" <<'EOF'
set -eu
git -c advice.detachedHead=false -c init.defaultBranch=main clone --quiet /norikv.bundle norikv
cd norikv
sed -n '/^```$/,/^```$/{/^```$/!p}; /^```cpp$/q' README.md >../readme-commands
test "$(grep -c '^\./dev ' ../readme-commands)" = 2
echo "as $(id -un) on $(. /etc/os-release && echo "$PRETTY_NAME")"
bash -ex ../readme-commands
EOF
chmod 644 "$system/commands"

# shellcheck disable=SC2016  # the inner shell expands the folder
contained bash -ec '
  mount --bind "$1" "$1"
  mount -t proc proc "$1/proc"
  mount --rbind /sys "$1/sys"
  mount --rbind /dev "$1/dev"
  chroot "$1" su --login user --command "bash /commands"' bash "$system" </dev/null

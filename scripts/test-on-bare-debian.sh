#!/bin/sh
# Shows that a fresh machine passes: makes a Debian with nothing but Node, npm and git, and there clones what is committed
# here, runs `npm start -- --once`, `npm test` and the fault tests, and looks for what they leave behind.
#
# Needs root and debootstrap. Node, npm and the settings by which apt and npm reach their servers are this machine's.
set -eu
checkout=$(cd "$(dirname "$0")/.." && pwd)
debian=$(mktemp -d)
trap 'rm -rf --one-file-system "$debian"' EXIT

debootstrap --variant=minbase --include=git,ca-certificates bookworm "$debian"
# mktemp keeps other users out, and services have users of their own.
chmod 755 "$debian"

modules=$(npm root --global)
mkdir -p "$debian/usr/local/bin" "$debian/usr/local/lib/node_modules" "$debian/usr/local/etc"
cp "$(node -p process.execPath)" "$debian/usr/local/bin/node"
cp -R "$modules/npm" "$debian/usr/local/lib/node_modules/"
for name in npm npx; do ln -s "../lib/node_modules/npm/bin/$name-cli.js" "$debian/usr/local/bin/$name"; done
for setting in globalconfig:usr/local/etc/npmrc userconfig:root/.npmrc; do
  file=$(npm config get "${setting%%:*}")
  [ ! -f "$file" ] || cp "$file" "$debian/${setting#*:}"
done
rm -r "$debian/etc/apt"
cp -R /etc/apt "$debian/etc/"
cp -L /etc/resolv.conf /etc/hosts "$debian/etc/"
cp -L /etc/ssl/certs/ca-certificates.crt "$debian/etc/ssl/certs/"
git clone --quiet --bare "$checkout" "$debian/srv/tendril.git"

# Its mounts are in a namespace of their own, so they go with it. Containers want a real root, which chroot does not give.
unshare --mount sh -eu -c '
  mount --bind "$1" "$1"
  mount -t proc proc "$1/proc"
  mount --rbind /sys "$1/sys"
  mount --rbind /dev "$1/dev"
  cd "$1"
  pivot_root . mnt
  cd /root
  umount -l /mnt
  export HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  unset TMPDIR
  git clone --quiet /srv/tendril.git
  cd tendril
  npm start -- --once
  npm test
  npm run test:faults
  left=$(ls -A /tmp; git status --short)
  [ -z "$left" ] || { echo "Left behind: $left" >&2; exit 1; }
' sh "$debian"
echo 'A bare Debian passes.'

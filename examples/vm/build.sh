#!/bin/sh
# Builds the guest of web.yaml in the current folder: guest-kernel/vmlinuz and initrd.
# It needs Debian on x86-64, with the package busybox-static.
set -eu

here=$(dirname "$0")
kernel=$(sh "$here/../../scripts/fetch-guest-kernel.sh" "$PWD/guest-kernel")
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
install -D "$(command -v busybox)" "$root/bin/busybox"
install "$here/init" "$root/init"
cp -r "$kernel/modules" "$root/modules"
(cd "$root" && find . | busybox cpio -o -H newc) >initrd

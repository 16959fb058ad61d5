#!/bin/sh
# Puts Debian's cloud kernel and a few of its modules into a folder, unless that exists: by default
# the cache for the virtual machines of the tests. It installs nothing. Prints the folder.
# With `all` after the folder, its subfolder `all` gets the whole of /lib/modules.
set -eu

cache=${1:-/var/cache/tendril-tests/guest-kernel}
# In the order in which a guest loads them. Newer kernels have some of them built in.
modules='virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci
failover net_failover virtio_net virtio_blk virtio_console qemu_fw_cfg evdev button'

download() {
  package=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/^ *Depends: \(linux-image-.*\)/\1/p')
  [ -n "$package" ] && apt-get download -qq -o APT::Sandbox::User=root "$package"
}

if [ ! -d "$cache" ]; then
  mkdir -p "${cache%/*}"
  scratch=$(mktemp -d "$cache.XXXXXX")
  trap 'rm -rf "$scratch"' EXIT
  cd "$scratch"
  # The package lists may be absent or old.
  { download 2>/dev/null || { apt-get update -qq && download; }; } >&2 || {
    echo "apt-get cannot download Debian's package linux-image-cloud-amd64." >&2
    exit 1
  }
  dpkg-deb -x ./*.deb package
  mkdir -p found/modules
  cp package/boot/vmlinuz-* found/vmlinuz
  number=10
  for name in $modules; do
    number=$((number + 1))
    file=$(find package -name "$name.ko" -o -name "$name.ko.xz")
    case $file in
      *.xz) busybox xzcat "$file" >"found/modules/$number-$name.ko" ;;
      *.ko) cp "$file" "found/modules/$number-$name.ko" ;;
    esac
  done
  if [ "${2:-}" = all ]; then
    [ -d package/lib ] || mv package/usr/lib package
    busybox depmod -b package "$(ls package/lib/modules)"
    mv package/lib/modules found/all
  fi
  # Another test may have been faster.
  mv -T found "$cache" 2>/dev/null || [ -d "$cache" ]
fi
echo "$cache"

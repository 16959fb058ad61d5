#!/bin/sh
# Checks that this machine can run the tests, which use real components: `npm test` calls it first, and CI may.
# Installs what is missing on Debian and its kin. Where that is impossible, it says what to do, and fails.
set -eu

# program that shows the package is there : the package
tools='
dockerd:docker.io
docker:docker.io
podman:podman
busybox:busybox-static
mosquitto:mosquitto
mosquitto_pub:mosquitto-clients
zstd:zstd
prometheus-alertmanager:prometheus-alertmanager
pg_ctlcluster:postgresql
etcd:etcd-server
etcdctl:etcd-client
openssl:openssl
age:age
/usr/bin/restic:restic
rsync:rsync
curl:curl
journalctl:systemd
python3:python3
redis-server:redis-server
iptables:iptables
nft:nftables
dnsmasq:dnsmasq-base
faketime:faketime
ip:iproute2
sysctl:procps
setpriv:util-linux
losetup:mount
mkfs.ext4:e2fsprogs
dig:bind9-dnsutils
chromium-headless-shell:chromium-headless-shell
qemu-system-x86_64:qemu-system-x86
'
# With the argument `long`, also what only the long tier needs.
[ "${1:-}" != long ] || tools="$tools
caddy:caddy
pebble:pebble
certutil:libnss3-tools
/usr/sbin/unbound:unbound
git:git
/usr/sbin/sshd:openssh-server
crun:crun
tini-static:tini
gcc:gcc
/usr/include/stdio.h:libc6-dev
docker-registry:docker-registry
skopeo:skopeo
htpasswd:apache2-utils
prometheus:prometheus
debootstrap:debootstrap
systemd-nspawn:systemd-container
qemu-system-aarch64:qemu-system-arm
qemu-img:qemu-utils
qemu-aarch64-static:qemu-user-static
/usr/aarch64-linux-gnu/lib/libstdc++.so.6:libstdc++6-arm64-cross
/usr/aarch64-linux-gnu/lib/libatomic.so.1:libatomic1-arm64-cross
readelf:binutils
strace:strace
tinyproxy:tinyproxy-bin
squid:squid-openssl
cv2:python3-opencv
"

is_present() {
  case $1 in
    cv2) /usr/bin/python3 -c 'import cv2' ;; # a module of the system's Python, not a program
    /*) [ -e "$1" ] ;;
    *) command -v "$1" ;;
  esac
}

programs=''
packages=''
for tool in $tools; do
  is_present "${tool%%:*}" >/dev/null 2>&1 && continue
  programs="$programs ${tool%%:*}"
  package=${tool#*:}
  case "$packages " in *" $package "*) ;; *) packages="$packages $package" ;; esac
done

# Only the kernel knows whether this user, in this container, may do what the tests do.
if ! unshare --mount --net true 2>/dev/null; then
  [ -z "$programs" ] || echo "The tests need these programs, which are missing:$programs" >&2
  if [ "$(id -u)" -eq 0 ]; then
    echo 'The tests make mounts and networks of their own. This container forbids it: start it with --privileged.' >&2
  else
    echo 'The tests make mounts and networks of their own, as root only may: sudo env "PATH=$PATH" npm test' >&2
  fi
  exit 1
fi
fetch_kernel() { sh "$(dirname "$0")/fetch-guest-kernel.sh" >/dev/null; }
if [ -z "$programs" ]; then
  fetch_kernel
  exit
fi

if ! command -v apt-get >/dev/null 2>&1; then
  echo "The tests need these programs, which are missing:$programs" >&2
  echo "Install them with this system's package manager. Debian's packages are called:$packages" >&2
  exit 1
fi
echo "Installing with apt-get what the tests run against:$packages" >&2

# Debian starts the services of what it installs; the tests start their own, on free ports.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
  trap 'rm -f "$policy"' EXIT
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod +x "$policy"
fi

install() {
  # A CI machine is discarded after the run, so dpkg need not sync each file.
  # shellcheck disable=SC2086
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
    ${CI:+-o Dpkg::Options::=--force-unsafe-io} $packages
}
# The package lists may be absent or old, so they are fetched when the first try fails.
said=$( (install || { apt-get update -qq && install; }) 2>&1) || {
  echo "$said" >&2
  echo "That failed. Install them by hand: apt-get update && apt-get install --no-install-recommends$packages" >&2
  exit 1
}
fetch_kernel

/**
 * The POSIX shell script that installs and joins a machine (ADR 0101).
 *
 *  - install/verify-before-use: Nothing is executed before its hash has matched, and the token goes
 *    only to a server with a certificate from the orchestrator's CA.
 */
import type { InstallPackage } from './schema.ts';

export function formatInstallScript(caPem: string, packages: readonly InstallPackage[]): string {
  const cases = packages.map(
    ({ bytes, platform, sha256 }) => `  ${platform}) sha256=${sha256} bytes=${bytes} ;;`,
  );
  return `${CHECK_MACHINE}
case $platform in
${cases.join('\n')}
  *)
    fail "the orchestrator has no package for $platform; upload one with tendril package put, then create a new token" ;;
esac
ca='${caPem.trim()}'
${DOWNLOAD}${INSTALL}`;
}

const CHECK_MACHINE = `#!/bin/sh
# Installs Tendril. Usage: echo TOKEN | sh SCRIPT --join|--parent URL [FLAGS OF tendril up]
set -eu
fail() { echo "error: $*" >&2; exit 1; }
has() { command -v "$1" >/dev/null; }

if [ "$(id -u)" != 0 ]; then
  has sudo || fail "run this command as root"
  exec sudo sh "$0" "$@"
fi
umask 022
read -r token
url=$2
for word; do
  case $word in
    '' | *[!]A-Za-z0-9_.,:/=@+[-]*) fail "the argument '$word' needs quoting; add it to /etc/default/tendril afterwards" ;;
  esac
done
[ -d /run/systemd/system ] || fail "this machine does not run systemd; see docs/how-to/installing.md"
for tool in tar gzip; do has $tool || fail "$tool is not installed"; done
for path in /usr/lib/tendril /usr/bin/tendril /etc/default/tendril /etc/systemd/system/tendril.service /var/lib/tendril/*; do
  [ ! -e "$path" ] || fail "Tendril is already installed ($path exists); use tendril upgrade, or see docs/how-to/installing.md to remove it"
done
case $(uname -m) in
  x86_64) platform=linux-x64 ;;
  aarch64) platform=linux-arm64 ;;
  *)
    fail "the architecture $(uname -m) is not supported; Tendril needs a 64-bit system on x86 or ARM" ;;
esac`;

const DOWNLOAD = String.raw`
# Not in /tmp, which may be small or forbid execution.
work=$(mktemp -d -p /usr/lib)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM
cd "$work"
echo "$ca" >ca.pem
echo "Downloading Tendril for $platform ($((bytes / 1000000)) MB)"
received=0 failures=0
while [ "$received" -lt "$bytes" ]; do
  : >part
  code=0
  # -q ignores .curlrc, and --capath replaces the public CAs, which --cacert alone may keep.
  status=$(echo "Authorization: Bearer $token" |
    curl -q -gsS --cacert ca.pem --capath "$work" -H @- -o part -w '%{http_code}' \
    --connect-timeout 30 --speed-time 60 "$url/v1/install/packages/$sha256?from=$received") || code=$?
  [ $code != 60 ] || fail "cannot verify $url, so the token was not sent; check the address and this machine's clock ($(date))"
  [ $code != 23 ] || fail "cannot write to $work; check the free disk space"
  if [ "$status" = 200 ] && [ -s part ]; then
    cat part >>package.tgz
    received=$(wc -c <package.tgz) failures=0
    continue
  fi
  reason=$(sed -n 's/.*"message":"\([^"]*\)".*/: \1/p' part)
  case $status in 40?) fail "the download was refused$reason" ;; esac
  failures=$((failures + 1))
  [ $failures -lt 5 ] || fail "the download stopped after $received of $bytes bytes$reason; run the command again"
  sleep $failures
done
rm part
echo "$sha256  package.tgz" | sha256sum -c --status || fail "the package has the wrong hash; run the command again"
tar -xzf package.tgz
package/tendril --version >/dev/null || fail "the package for $platform does not run here; it needs a 64-bit system with glibc"
`;

const INSTALL = String.raw`
mkdir -p /etc/default
sync -f .
mv -T package /usr/lib/tendril
ln -s /usr/lib/tendril/tendril /usr/bin/tendril
cp /usr/lib/tendril/tendril.service /etc/systemd/system/
# The token may have uses left, so it stays in memory, where a thief of the card cannot get it.
(umask 077; echo "$token" >/run/tendril-token)
echo "TENDRIL_FLAGS=\"$* --token-file /run/tendril-token\"" >/etc/default/tendril
sync /etc/default/tendril
started=$(date +%s)
systemctl daemon-reload
systemctl enable --quiet --now tendril
sync -f /etc

read_log() { journalctl --quiet --unit tendril --since "@$started" --output cat; }
waited=0
until read_log | grep -q '"msg":"up"'; do
  waited=$((waited + 1))
  if [ $waited -gt 120 ] || [ "$(systemctl show tendril --value --property NRestarts)" -gt 2 ]; then
    read_log | tail -n 12 >&2
    fail "Tendril is installed, but has not joined yet. It keeps trying with the settings in /etc/default/tendril"
  fi
  sleep 1
done
rm /run/tendril-token
echo "Tendril is installed and has joined $url. Check the machine with: sudo tendril doctor --local"
`;

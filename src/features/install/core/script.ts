/**
 * The POSIX shell script that installs and joins a machine (ADR 0015).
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
if [ ! -e $unfinished ]; then${DOWNLOAD}fi
${INSTALL}`;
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
for tool in tar gzip flock; do has $tool || fail "$tool is not installed"; done
PATH=$PATH:/sbin ldconfig -p | grep -qF libatomic.so.1 ||
  fail "libatomic is not installed; on Debian and Ubuntu, run: apt install libatomic1"
exec 9>/run/tendril-install.lock
flock -n 9 || fail "another installation is running"
refuse() { fail "Tendril is already installed ($1 exists); use tendril upgrade, or see docs/how-to/installing.md to remove it"; }
unfinished=/usr/lib/tendril/unfinished joined=
if [ -e $unfinished ]; then
  # The unit may have joined by itself since. Another command must not change a member.
  data=$(grep -so -e '--data-dir[ =][^ "]*' /etc/default/tendril | tail -n 1 | cut -c 12-)
  profile=\${data:-/var/lib/tendril}/documents/node.json
  [ -e "$profile" ] || systemctl stop tendril 2>/dev/null || true
  if [ -e "$profile" ]; then
    grep -qwF -e "$(echo "$token" | cut -d . -f 3)" "$profile" || refuse "$profile"
    joined=yes
  fi
else
  for path in /usr/lib/tendril /usr/bin/tendril /etc/default/tendril /etc/systemd/system/tendril.service /var/lib/tendril/*; do
    [ ! -e "$path" ] || refuse "$path"
  done
fi
case $(uname -m) in
  x86_64) platform=linux-x64 ;;
  aarch64) platform=linux-arm64 ;;
  *)
    fail "the architecture $(uname -m) is not supported; Tendril needs a 64-bit system on x86 or ARM" ;;
esac`;

const DOWNLOAD = String.raw`
# Not in /tmp, which may be small or forbid execution.
work=/usr/lib/tendril-download
rm -rf "$work"
mkdir -m 700 "$work"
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
: >package/unfinished
sync -f .
mv -T package /usr/lib/tendril
cd /
rm -r "$work"
`;

/** Each step can be repeated, because an interrupted installation continues here. */
const INSTALL = String.raw`
mkdir -p /etc/default
ln -sf /usr/lib/tendril/tendril /usr/bin/tendril
cp /usr/lib/tendril/tendril.service /etc/systemd/system/
# The token may have uses left, so it stays in memory, where a thief of the card cannot get it.
(umask 077; echo "$token" >/run/tendril-token)
if [ -z "$joined" ]; then
  # Replaced atomically, because a unit that starts without flags becomes a new root.
  echo "TENDRIL_FLAGS=\"$* --token-file /run/tendril-token\"" >/etc/default/tendril.new
  sync /etc/default/tendril.new
  mv /etc/default/tendril.new /etc/default/tendril
  sync /etc/default
fi
systemctl daemon-reload
systemctl stop tendril
systemctl reset-failed tendril 2>/dev/null || true
started=$(date +%s)
systemctl enable --quiet --now tendril
sync -f /etc

read_log() { journalctl --quiet --unit tendril --since "@$started" --output cat; }
waited=0
until read_log | grep -q '"msg":"up"'; do
  waited=$((waited + 1))
  if [ $waited -gt 120 ] || [ "$(systemctl show tendril --value --property NRestarts)" -gt 2 ]; then
    read_log | tail -n 12 >&2
    fail "Tendril is installed, but has not joined yet. It keeps trying; to change its flags or its token, run the command again"
  fi
  sleep 1
done
rm /run/tendril-token $unfinished
# The programs that are missing or too old, each with its lines of advice.
/usr/bin/tendril doctor --local | sed -En '/^   /!h; G; /\n  warn  (containers|restic) /P'
echo "Tendril is installed and has joined $url. Check the machine with: sudo tendril doctor --local"
`;

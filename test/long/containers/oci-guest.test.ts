/** Containers without an engine on Debian's kernel, with cgroup v2, crun and tendril's own unit. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { writeBusyboxTar } from '../../rig/docker.ts';
import { LINUX_COMMAND_LINE, linuxGuest } from '../../rig/guests.ts';

const run = promisify(execFile);
const HANG_MS = 900_000;

/** Builds a disk from this machine's programs. */
const BUILD_DISK = String.raw`
kernel=$(sh scripts/fetch-guest-kernel.sh /var/cache/tendril-tests/full-kernel all)
root=$0/disk units=$0/disk/etc/systemd/system
mkdir -p $units/tendril.service.d $root/node_modules
cp scripts/packages/debian/tendril.service $units
cp -rL node_modules/koffi $(ls -d node_modules/@koromix) $root/node_modules
cd $root
mkdir -p usr/bin usr/lib usr/lib64 dev proc run sys tmp var
ln -s usr/bin usr/lib usr/lib64 . && ln -s usr/bin sbin && ln -s bin usr/sbin && ln -s /run var/run
programs="$1 /lib/systemd/systemd $(which systemctl crun perl nft dnsmasq ip mount umount sh cp tar \
  rm sync script setpriv unshare nsenter chroot)"
cp -L $programs /bin/busybox usr/bin
cp -L --parents $(ldd $programs | grep -o '/[^ ]* (' | tr -d ' (' | sort -u) /etc/ld.so.cache .
for name in $(busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
cp -r $kernel/all usr/lib/modules
cp ../busybox.tar .
printf 'root:x:0:0::/:\nnobody:x:65534:65534::/:\n' >etc/passwd
printf 'root:x:0:\nnogroup:x:65534:\n' >etc/group
printf '%s\n' [Unit] DefaultDependencies=no [Service] ExecStart= 'ExecStart=/bin/node /guest.mjs' \
  WatchdogSec=0 StandardOutput=file:/dev/console StandardError=inherit \
  >$units/tendril.service.d/guest.conf
mkfs.ext4 -q -d . ../disk.img 1G >&2
echo $kernel`;
const SWITCH_ROOT = `mkdir /new; mount -t ext4 /dev/vda /new; mount --move /dev /new/dev
  exec switch_root /new /bin/systemd --unit=tendril.service`;

test('containers outlive the unit, and start again after a power cut', {
  timeout: HANG_MS,
}, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-oci-guest-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeBusyboxTar(directory, join(directory, 'busybox.tar'));
  await build({
    entryPoints: ['test/rig/oci-guest.ts'],
    outfile: join(directory, 'disk/guest.mjs'),
    bundle: true,
    external: ['koffi'],
    format: 'esm',
    platform: 'node',
  });
  const cache = (await run('sh', ['-ec', BUILD_DISK, directory, process.execPath])).stdout.trim();
  const { initrd, kernel } = linuxGuest(join(directory, 'initrd'), SWITCH_ROOT, cache);
  const { stdout } = await run(
    'qemu-system-x86_64',
    [
      ...['-m', '512', '-display', 'none', '-serial', 'stdio', '-nic', 'none'],
      ...['-kernel', kernel, '-initrd', initrd, '-append', `console=ttyS0 ${LINUX_COMMAND_LINE}`],
      ...['-drive', `file=${directory}/disk.img,format=raw,if=virtio,cache=unsafe`],
      ...['-fw_cfg', 'name=opt/tendril/env,string=true'],
    ],
    { timeout: HANG_MS - 120_000 },
  );
  const found = Object.fromEntries(
    (stdout.match(/(?<=^found ).*/gm) ?? []).map((line) => JSON.parse(line)),
  );
  const limits = '16777216 0 90000 100000 50 0::/';
  expect(found, stdout).toEqual({
    detail: expect.stringMatching(/crun without an engine, cgroup v2$/),
    limits,
    device: expect.stringContaining('not permitted'),
    unshare: expect.stringContaining('not permitted'),
    terminal: '30 90',
    use: expect.toSatisfy(({ cpuMs, memoryBytes }) => cpuMs > 0 && memoryBytes > 0),
    greedy: 'killed by SIGKILL (out of memory)',
    adopted: ['db true null', 'greedy false 137', 'task true null'],
    adoptedLimits: limits,
    recovered: ['db false null', 'greedy false 137', 'task false 3'],
    kept: 'rows',
    left: null,
  });
});

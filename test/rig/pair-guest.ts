/**
 * A box for the tests of pairs: Debian with systemd and Debian's kernel, emulated by QEMU, with the
 * real package of Tendril on a second disk. A power cut loses the guest's page cache.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { installDebian } from './debian-system.ts';
import { LINUX_COMMAND_LINE, type LinuxGuest, linuxGuest } from './guests.ts';
import { buildPackage } from './packages.ts';
import { PROGRAM } from './tendril-process.ts';
import { until } from './until.ts';

const run = promisify(execFile);
const CACHE = '/var/cache/tendril-tests';
/** Change the number when the recipe changes. */
const SYSTEM_DISK = join(CACHE, 'pair-system-2.img');
const BOOT_MS = 180_000;
/** What the Debian package depends on, and then what the guide adds for a pair. */
const PACKAGES = [
  ...['systemd-sysv', 'kmod', 'crun', 'dnsmasq-base', 'nftables', 'iproute2', 'libatomic1'],
  ...['restic', 'drbd-utils', 'wireguard-tools', 'iputils-arping', 'rsync', 'psmisc'],
];

/** The second serial port takes a command on each line, and returns its exit code and output. */
const COMMAND_LOOP = `stty raw -echo; echo ready
while read -r id line; do
  { out=$(echo "$line" | base64 -d | sh -e 2>&1); echo "$id $? $(printf %s "$out" | base64 -w0)"; } </dev/null &
done`;

/** Leaves out the parts of a boot that only cost time in emulation. */
const PREPARE_SYSTEM = String.raw`cd "$0"; units=etc/systemd/system version=$(ls "$1/all")
mkdir -p usr/lib/modules usr/lib/tendril $units/tendril.service.d $units/multi-user.target.wants
cp -r "$1/all/$version" usr/lib/modules; chroot . depmod "$version"
rm -rf etc/hostname $units/*.wants/*; : >etc/resolv.conf
for name in systemd-journald.service systemd-journald.socket systemd-journald-dev-log.socket \
  systemd-journal-flush.service systemd-logind.service getty.target timers.target \
  systemd-update-utmp.service systemd-update-utmp-runlevel.service systemd-user-sessions.service \
  systemd-random-seed.service systemd-tmpfiles-setup-dev.service systemd-sysusers.service \
  modprobe@.service dev-hugepages.mount sys-kernel-debug.mount sys-kernel-tracing.mount \
  sys-fs-fuse-connections.mount sys-kernel-config.mount
do ln -sf /dev/null $units/$name; done
ln -s /usr/lib/tendril/tendril usr/bin/tendril
ln -s /usr/lib/tendril/tendril.service $units/tendril.service
printf '%s\n' [Service] StandardOutput=file:/dev/ttyS0 StandardError=inherit \
  >$units/tendril.service.d/console.conf
echo "$2" >commands.sh
printf '%s\n' [Service] 'ExecStart=/bin/sh -c "sh /commands.sh </dev/ttyS1 >/dev/ttyS1"' \
  StandardOutput=null KillMode=process >$units/commands.service
ln -s ../commands.service $units/multi-user.target.wants/
mkfs.ext4 -q -d . "$0.img" 3G`;

const SWITCH_ROOT = `ip address flush eth0; ip address add $ADDRESS/24 dev eth0
  ip route replace default via \${ADDRESS%.*}.1
  mkdir /new; mount -t ext4 /dev/vda /new; mount -t ext4 -o ro /dev/vdb /new/usr/lib/tendril
  mount --move /dev /new/dev; exec switch_root /new /lib/systemd/systemd`;

export interface BoxFiles extends LinuxGuest {
  /** The package of Tendril, and a disk with its content. */
  readonly tarball: string;
  readonly programDisk: string;
}

export async function buildGuestFiles(folder: string): Promise<BoxFiles> {
  const fetch = [join(PROGRAM, '../../scripts/fetch-guest-kernel.sh'), join(CACHE, 'full-kernel')];
  const kernel = (await run('sh', [...fetch, 'all'])).stdout.trim();
  if (!existsSync(SYSTEM_DISK)) {
    const root = await mkdtemp(`${SYSTEM_DISK}.`);
    await installDebian(root, PACKAGES);
    await run('sh', ['-ec', PREPARE_SYSTEM, root, kernel, COMMAND_LOOP]);
    await rename(`${root}.img`, SYSTEM_DISK);
    await rm(root, { recursive: true });
  }
  const tarball = await buildPackage('tarball', folder);
  const programDisk = join(folder, 'program.img');
  await run('tar', ['-xzf', tarball, '-C', folder]);
  await run('mkfs.ext4', ['-q', '-d', join(folder, 'package'), programDisk, '300M']);
  return { ...linuxGuest(join(folder, 'initrd'), SWITCH_ROOT, kernel), tarball, programDisk };
}

export interface PairGuestInit {
  /** Also the name of the tap device of eth0. That of eth1 ends in `-direct`. */
  readonly name: string;
  readonly address: string;
  readonly folder: string;
  readonly files: BoxFiles;
  /** The start of a command that runs in the namespace of the LAN. */
  readonly inLan: readonly string[];
}

export class PairGuest {
  readonly name: string;
  /** How often the machine has booted. */
  boots = 0;
  readonly #init: PairGuestInit;
  readonly #waiting = new Map<string, (code: string, output: string) => void>();
  #qemu: ChildProcess | null = null;
  #commands = 0;

  constructor(init: PairGuestInit) {
    this.#init = init;
    this.name = init.name;
  }

  get isOn(): boolean {
    return this.#qemu !== null;
  }

  /** What Tendril and the kernel have printed during all boots. */
  get log(): string {
    return existsSync(this.#path('log')) ? readFileSync(this.#path('log'), 'utf8') : '';
  }

  async powerOn(): Promise<void> {
    const { address, files, inLan, name } = this.#init;
    const [disk, spare, before] = [this.#path('img'), this.#path('spare'), this.boots];
    if (!existsSync(disk)) await run('cp', ['--sparse=always', SYSTEM_DISK, disk]);
    await run('truncate', ['--size', '700M', spare]);
    const drive = (file: string, more = 'cache=unsafe') => [
      '-drive',
      `file=${file},format=raw,if=virtio,${more}`,
    ];
    const card = (tap: string, index: number) => [
      ...['-netdev', `tap,id=${tap},ifname=${tap},script=no,downscript=no`, '-device'],
      `virtio-net-pci,netdev=${tap},romfile=,mac=52:54:00:00:0${index}:${address.split('.')[3]}`,
    ];
    const [program = '', ...words] = [
      ...[...inLan, 'qemu-system-x86_64', '-accel', 'tcg', '-m', '768', '-nodefaults'],
      ...['-monitor', `unix:${this.#path('monitor')},server,nowait`],
      ...['-display', 'none', '-smbios', `type=1,serial=${name}-0001`],
      ...['-chardev', `file,id=log,append=on,path=${this.#path('log')}`, '-serial', 'chardev:log'],
      ...['-serial', 'stdio', '-kernel', files.kernel, '-initrd', files.initrd, '-append'],
      `console=ttyS0 ${LINUX_COMMAND_LINE} loglevel=4 systemd.show_status=0 systemd.hostname=${name}`,
      ...[...drive(disk), ...drive(files.programDisk, 'readonly=on'), ...drive(spare)],
      ...[...[name, `${name}-direct`].flatMap(card), '-device', 'virtio-rng-pci'],
      ...['-fw_cfg', `name=opt/tendril/env,string=ADDRESS=${address}`],
    ];
    const qemu = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#qemu = qemu;
    qemu.stdin.on('error', () => undefined);
    createInterface({ input: qemu.stdout }).on('line', (line) => {
      const [id = '', code = '', output = ''] = line.trim().split(' ');
      if (id.endsWith('ready')) this.boots += 1;
      this.#waiting.get(id)?.(code, Buffer.from(output, 'base64').toString().trim());
    });
    await this.untilBooted(before + 1);
  }

  async untilBooted(boots: number): Promise<void> {
    await until(`${this.name} has booted`, () => this.boots >= boots, BOOT_MS);
  }

  async cutPower(): Promise<void> {
    const qemu = this.#qemu;
    this.#qemu = null;
    if (qemu?.kill('SIGKILL')) await once(qemu, 'exit');
  }

  /** Pulls or plugs the cable of eth0, in a way that the box notices. */
  async setCarrier(isUp: boolean): Promise<void> {
    const monitor = connect(this.#path('monitor'));
    await once(monitor.end(`set_link ${this.name} ${isUp ? 'on' : 'off'}\n`).resume(), 'close');
  }

  /** Runs a script as root. Resolves with its output, and rejects if it fails. */
  sh(script: string, timeoutMs = 120_000): Promise<string> {
    const id = String(++this.#commands);
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`${this.name} did not finish: ${script}`)),
        timeoutMs,
      );
      this.#waiting.set(id, (code, output) => {
        clearTimeout(timer);
        if (code === '0') resolve(output);
        else reject(new Error(`${this.name}: ${script}: ${output}`));
      });
      this.#qemu?.stdin?.write(`${id} ${Buffer.from(script).toString('base64')}\n`);
    });
  }

  /** Sets the flags of the unit, and starts it. */
  async startTendril(flags: string, token: string): Promise<void> {
    await this.sh(`echo ${token} >/etc/tendril-token
      echo 'TENDRIL_FLAGS="${flags} --token-file /etc/tendril-token"' >/etc/default/tendril
      ln -sf ../tendril.service /etc/systemd/system/multi-user.target.wants/; sync
      systemctl restart tendril`);
  }

  #path(extension: string): string {
    return join(this.#init.folder, `${this.name}.${extension}`);
  }
}

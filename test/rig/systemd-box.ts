/**
 * A box that boots systemd and Docker from its own copy of a disk image, in a container. Only what
 * was synced to that copy survives a power cut.
 */
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../../src/core/base/assert.ts';
import type { Network } from './network.ts';
import type { VolatileDisk } from './volatile-disk.ts';

const run = promisify(execFile);

/** With this exit code, systemd-nspawn asks to be started again. */
const REBOOTED = 133;
const PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * Runs before systemd. It publishes the serial number as a Raspberry Pi does, and lets Docker write
 * to the box's own part of the cgroup v1 hierarchies.
 */
const FIRMWARE = `mount -o remount,bind,rw /sys
mount --mkdir -t tmpfs tmpfs /sys/firmware
mkdir -p /sys/firmware/devicetree/base
printf '%s\\0' "$0" >/sys/firmware/devicetree/base/serial-number
mount -o remount,bind,ro /sys
for hierarchy in $(findmnt -nlo TARGET -t cgroup); do mount -o remount,bind,rw $hierarchy; done
exec /lib/systemd/systemd`;

interface SystemdBoxInit {
  /** Its host in the network. The box does not learn this name. */
  readonly name: string;
  readonly serial: string;
  readonly disk: VolatileDisk;
  readonly mountPoint: string;
  /** A folder of the test that the box has at the same path. */
  readonly shared: string;
  readonly logPath: string;
}

export class SystemdBox {
  readonly dataDirectory = '/var/lib/tendril';
  readonly dockerDataRoot = '/var/lib/docker';
  boots = 0;
  readonly #network: Network;
  readonly #init: SystemdBoxInit;
  #nspawnPid: number | undefined;
  #running: Promise<void> | null = null;

  constructor(network: Network, init: SystemdBoxInit) {
    this.#network = network;
    this.#init = init;
  }

  /** Its `/` as seen from the test, or null unless systemd is running. */
  get root(): string | null {
    const pid = this.#findSystemd();
    return pid === undefined ? null : `/proc/${pid}/root`;
  }

  /** Returns at once. The box boots again whenever it reboots itself. */
  powerOn(): void {
    this.#running = (async () => {
      while ((await this.#boot()) === REBOOTED);
    })();
  }

  async powerOff(): Promise<void> {
    const running = this.#running;
    this.#running = null;
    const pid = this.#findSystemd();
    if (pid !== undefined) {
      await this.#network.unplug(this.#init.name);
      this.#nspawnPid = undefined;
      await this.#init.disk
        .cutPower(`/proc/${pid}/root`, 'everything')
        .finally(() => process.kill(pid, 'SIGKILL'));
    } else if (this.#nspawnPid !== undefined) process.kill(this.#nspawnPid);
    await running;
  }

  /** Runs a program on the box, and returns its output. */
  async run(...command: string[]): Promise<string> {
    const pid = must(this.#findSystemd(), `systemd running on ${this.#init.name}`);
    const options = { env: { PATH }, maxBuffer: 64 * 2 ** 20 };
    return (await run('nsenter', ['--all', `--target=${pid}`, ...command], options)).stdout;
  }

  /** Resolves with the exit code of systemd-nspawn. */
  async #boot(): Promise<number | null> {
    const { disk, logPath, mountPoint, name, serial, shared } = this.#init;
    await this.#network.plugIn(name);
    await mkdir(mountPoint, { recursive: true });
    const groups = await createGroups();
    const script = `${groups.map((group) => `echo $$ >'${group}/cgroup.procs'`).join('\n')}
${disk.mountScript(mountPoint)}
exec setpriv --pdeathsig TERM systemd-nspawn "$@"`;
    const flags = [
      ...['--directory', mountPoint, `--machine=${randomUUID()}`],
      ...['--register=no', '--keep-unit', '--link-journal=no', '--console=read-only'],
      ...[`--network-namespace-path=${this.#network.pathOf(name)}`, `--bind=${shared}`],
      ...[
        '--kill-signal=SIGKILL',
        '--capability=CAP_NET_ADMIN',
        '--system-call-filter=@keyring bpf',
      ],
    ];
    try {
      if (!this.#running) return null;
      const log = openSync(logPath, 'a');
      const words = ['--mount', 'sh', '-ec', script, 'sh', ...flags, 'sh', '-ec', FIRMWARE, serial];
      const nspawn = spawn('unshare', words, {
        // Only the settings of the box's own network namespace become writable.
        env: { PATH, SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network' },
        stdio: ['ignore', log, log],
      });
      closeSync(log);
      this.boots += 1;
      this.#nspawnPid = nspawn.pid;
      return (await once(nspawn, 'exit'))[0];
    } finally {
      this.#nspawnPid = undefined;
      await disk.untilUnmounted();
      await run('find', [...groups, '-depth', '-type', 'd', '-delete']);
    }
  }

  #findSystemd(): number | undefined {
    const parent = this.#nspawnPid;
    try {
      const children = readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8');
      const pid = Number.parseInt(children, 10);
      return readFileSync(`/proc/${pid}/comm`, 'utf8') === 'systemd\n' ? pid : undefined;
    } catch {
      return undefined; // the box is off, or between two boots
    }
  }
}

/** Creates a cgroup in each hierarchy. Boxes that shared one would stop each other's units. */
async function createGroups(): Promise<string[]> {
  const { stdout } = await run('findmnt', ['-nlo', 'TARGET', '-t', 'cgroup,cgroup2']);
  const name = `tendril-box-${randomUUID()}`;
  const hierarchies = stdout.trim().split('\n');
  for (const hierarchy of hierarchies) {
    await mkdir(join(hierarchy, name));
    // A new cpuset of cgroup v1 is empty.
    for (const file of ['cpuset.cpus', 'cpuset.mems'])
      if (existsSync(join(hierarchy, file)))
        await writeFile(join(hierarchy, name, file), await readFile(join(hierarchy, file)));
  }
  return hierarchies.map((hierarchy) => join(hierarchy, name));
}

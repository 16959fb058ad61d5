/**
 * A machine whose power can be cut. It has its own network, process ids, `/run` and boot id,
 * so a power cut ends all of its processes at once. Only what was synced to its disk survives.
 */
import { type ChildProcess, execFile, type SpawnOptions, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../../../src/core/base/assert.ts';
import { answers } from '../../rig/docker.ts';
import { fakeClockVariables, writeClockOffset } from '../../rig/fake-clocks.ts';
import { removeInstanceGroups } from '../../rig/instance-processes.ts';
import type { Network, NetworkHost } from '../../rig/network.ts';
import { until } from '../../rig/until.ts';
import { type DiskLoss, VolatileDisk } from '../../rig/volatile-disk.ts';
import { HQ, type MachineName } from './layout.ts';

const run = promisify(execFile);

/** Bounds a hang. A healthy wait takes a few seconds, and much longer on a loaded machine. */
export const WAIT_LIMIT_MS = 180_000;

/** The kernel's default period for CPU quotas. */
const CPU_PERIOD_US = 100_000;

/** A folder on each machine's own disk, for the `mounts` of containers. */
export const HOST_FOLDERS = '/srv';

/** Process 1. It runs in the machine's folder once the disk is mounted, and reaps orphans. */
const INIT = `mkdir -p disk/srv
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs tmpfs /dev/shm
mount --bind boot-id /proc/sys/kernel/random/boot_id
mount --bind disk/srv ${HOST_FOLDERS}
echo booted
while :; do sleep 3600 & wait; done`;

export interface ShopMachineInit {
  readonly name: MachineName;
  readonly host: NetworkHost;
  /** The path of `tendril`. */
  readonly program: string;
  /** Contains the image of its disk, and the mount point `disk`. */
  readonly folder: string;
  readonly logPath: string;
  /** By default, every machine but the root has Docker. */
  readonly hasDocker?: boolean;
  /** Limits the CPU of `tendril`, Docker and the containers together. */
  readonly cores?: number | undefined;
  /** Called if `tendril` exits although the journey did not stop it. */
  readonly onCrash: (status: string) => void;
}

export class ShopMachine {
  readonly name: MachineName;
  /** A new router changes it. */
  readonly firstAddress: string;
  /** Exists only on the machine. The test finds it below `root`. */
  readonly dataDirectory: string;
  readonly #network: Network;
  readonly #init: ShopMachineInit;
  /** The parent of its containers' control groups, which all machines share with the host. */
  readonly #cgroup = `tendril-journey-${randomUUID()}`;
  readonly #mountPoint: string;
  #disk: VolatileDisk | null = null;
  #cuts = 0;
  #power: { readonly unshare: ChildProcess; readonly initPid: number } | null = null;
  #tendril: ChildProcess | null = null;
  #docker: ChildProcess | null = null;
  #uid: string | null = null;
  #clockVariables: Record<string, string> = {};

  constructor(network: Network, init: ShopMachineInit) {
    this.#network = network;
    this.#init = init;
    this.name = init.name;
    this.firstAddress = init.host.address;
    this.#mountPoint = join(init.folder, 'disk');
    this.dataDirectory = join(this.#mountPoint, 'tendril');
  }

  /** Its `/` as seen from the test, or null while it is off. */
  get root(): string | null {
    return this.#power && `/proc/${this.#power.initPid}/root`;
  }

  /**
   * Boots the machine and its Docker Engine, but not `tendril`. At the first boot, the engine can
   * get a copy of the data root `images`.
   */
  async powerOn(images?: string): Promise<void> {
    const { folder, host } = this.#init;
    await mkdir(this.#mountPoint, { recursive: true });
    this.#disk ??= await VolatileDisk.create(join(folder, 'disk.img'));
    await writeFile(join(folder, 'boot-id'), `${randomUUID()}\n`);
    await this.#network.plugIn(this.name);
    // The machine also loses power if the test is killed.
    const words = [...host.command, 'unshare', '--pid', '--mount-proc', '--kill-child'];
    const init = `${this.#disk.mountScript(this.#mountPoint)}\n${INIT}`;
    const unshare = spawn('setpriv', ['--pdeathsig', 'KILL', ...words, 'sh', '-ec', init], {
      cwd: folder,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let problem = '';
    unshare.stderr.on('data', (text) => {
      problem += text;
    });
    const [output] = await Promise.race([once(unshare.stdout, 'data'), once(unshare, 'close')]);
    if (!String(output).includes('booted'))
      throw new Error(`${this.name} failed to boot: ${problem}`);
    this.#power = { unshare, initPid: childOf(unshare) };
    if (images) await this.run('cp', '--archive', images, this.dockerDataRoot);
    if (images) await this.run('sync', '--file-system', this.#mountPoint);
    if (this.#init.cores !== undefined) await limitCpu(this.#cgroup, this.#init.cores);
    if (this.#init.hasDocker ?? this.name !== HQ) await this.startDocker();
  }

  get dockerDataRoot(): string {
    return join(this.#mountPoint, 'docker');
  }

  async startDocker(): Promise<void> {
    const logPath = `${this.#init.logPath}.docker`;
    const log = openSync(logPath, 'a');
    const flags = ['--data-root', this.dockerDataRoot];
    const words = ['dockerd', ...flags, '--cgroup-parent', `/${this.#cgroup}`];
    this.#docker = this.#spawnDaemon(words, { stdio: ['ignore', log, log] });
    closeSync(log);
    await until(
      `Docker answers on ${this.name}`,
      () => answers(`${this.root}/run/docker.sock`),
      WAIT_LIMIT_MS,
      () => readFileSync(logPath, 'utf8').slice(-2000),
    );
  }

  /** Like `systemctl stop docker`, this stops the containers too. */
  async stopDocker(): Promise<void> {
    const docker = must(this.#docker, `Docker running on ${this.name}`);
    process.kill(childOf(docker), 'SIGTERM');
    await until(`Docker exits on ${this.name}`, () => hasEnded(docker), WAIT_LIMIT_MS);
  }

  /** Freezes the engine, but not its containers, until the result is called. */
  freezeDocker(): () => void {
    const docker = must(this.#docker, `Docker running on ${this.name}`);
    const pid = childOf(docker);
    process.kill(pid, 'SIGSTOP');
    return () => {
      process.kill(pid, 'SIGCONT');
      docker.kill('SIGCONT'); // `nsenter` freezes with its child.
    };
  }

  /**
   * Sets the wall clock of `tendril`. After a boot, the first call has to come before
   * `startTendril`.
   */
  async setClock(offsetS: number): Promise<void> {
    const file = join(this.#init.folder, 'clock');
    await writeClockOffset(file, offsetS);
    this.#clockVariables = fakeClockVariables(file);
  }

  /** Shows a battery-backed clock in sysfs until the next power cut, even if the host has none. */
  async addHardwareClock(): Promise<void> {
    const script = `mount --mkdir --bind /sys /run/sys
mount -t tmpfs tmpfs /sys/class
ln -s /run/sys/class/* /sys/class
rm -f /sys/class/rtc
mkdir -p /sys/class/rtc/rtc0
date +%s > /sys/class/rtc/rtc0/since_epoch`;
    await this.run('sh', '-ec', script);
  }

  /** By default, the cuts of a machine alternate between the two kinds of loss. */
  async powerOff(loss: DiskLoss = this.#cuts % 2 ? 'everything' : 'content'): Promise<void> {
    if (!this.#power || !this.#disk) return;
    this.#cuts += 1;
    await this.#network.unplug(this.name);
    const { initPid, unshare } = this.#power;
    const mounted = `${this.root}${this.#mountPoint}`;
    const tendril = this.#tendril;
    this.#power = null;
    this.#tendril = null;
    this.#clockVariables = {};
    const ended = once(unshare, 'exit');
    await this.#disk.cutPower(mounted, loss).finally(() => process.kill(initPid, 'SIGKILL'));
    // `nsenter` freezes with its child, which it now has to reap.
    for (const daemon of [tendril, this.#docker]) daemon?.kill('SIGCONT');
    await ended;
    await this.#disk.untilUnmounted();
    if (this.#uid !== null) removeInstanceGroups(this.#uid);
    const groups = [this.#cgroup, `tendril-${this.#uid}-container`]
      .map((name) => `/sys/fs/cgroup/${name} /sys/fs/cgroup/*/${name}`)
      .join(' ');
    await run('sh', ['-c', `find ${groups} -depth -type d -delete || true`]);
  }

  /** Cuts the power and discards the disk, so the next `powerOn` boots a new machine. */
  async destroy(): Promise<void> {
    await this.powerOff();
    await rm(join(this.#init.folder, 'disk.img'));
    this.#disk = null;
    this.#uid = null;
  }

  /** Resolves when `tendril` is up. Only the first start needs flags. */
  async startTendril(...flags: string[]): Promise<void> {
    const up = ['up', '--data-dir', this.dataDirectory, '--no-save-context', ...flags];
    const { program } = this.#init;
    const variables = Object.entries(this.#clockVariables).map((entry) => entry.join('='));
    const words = ['env', ...variables, process.execPath, program, ...up, '--log-format', 'json'];
    const tendril = this.#spawnDaemon(words, {
      env: { PATH: process.env.PATH },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#tendril = tendril;
    let output = '';
    let isUp = false;
    tendril.stderr?.setEncoding('utf8').on('data', (text: string) => {
      appendFileSync(this.#init.logPath, text);
      if (!isUp) output += text;
      isUp ||= output.includes('"msg":"up"');
    });
    tendril.once('exit', (code, signal) => {
      if (this.#tendril !== tendril) return;
      this.#tendril = null;
      this.#init.onCrash(String(code ?? signal));
    });
    const hasExited = () => this.#tendril !== tendril;
    await until(`tendril is up on ${this.name}`, () => isUp || hasExited(), WAIT_LIMIT_MS);
    if (!isUp) throw new Error(`tendril did not start on ${this.name}:\n${output}`);
    this.#uid ??= JSON.parse(this.readDocument('node.json')).uid;
  }

  /** Stops only `tendril`. Its instances keep running. */
  async stopTendril(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const tendril = must(this.#tendril, `tendril running on ${this.name}`);
    this.#tendril = null;
    process.kill(childOf(tendril), signal);
    tendril.kill('SIGCONT'); // `nsenter` freezes with its child.
    await until(`tendril exits on ${this.name}`, () => hasEnded(tendril), WAIT_LIMIT_MS);
  }

  /** Freezes `tendril` until it is killed. */
  freezeTendril(): void {
    process.kill(childOf(must(this.#tendril, `tendril running on ${this.name}`)), 'SIGSTOP');
  }

  /** Runs a program on the machine, and returns its output. */
  async run(...command: string[]): Promise<string> {
    const env = { PATH: process.env.PATH };
    return (await run('nsenter', [...this.#enter(), ...command], { env })).stdout;
  }

  /** Everything that `tendril` has logged on this machine, across restarts. */
  readLog(): string {
    return readFileSync(this.#init.logPath, 'utf8');
  }

  readDocument(name: string): string {
    const root = must(this.root, `power on ${this.name}`);
    return readFileSync(join(root, this.dataDirectory, 'documents', name), 'utf8');
  }

  #spawnDaemon(words: readonly string[], options: SpawnOptions): ChildProcess {
    const command = [...this.#enter(), ...words];
    if (this.#init.cores === undefined) return spawn('nsenter', command, options);
    const script = `echo $$ > ${daemonGroupOf(this.#cgroup)}/cgroup.procs && exec nsenter "$@"`;
    return spawn('sh', ['-c', script, 'sh', ...command], options);
  }

  #enter(): string[] {
    const { initPid } = must(this.#power, `power on ${this.name}`);
    return ['--target', String(initPid), '--net', '--pid', '--mount'];
  }
}

const HAS_CGROUP_V1 = existsSync('/sys/fs/cgroup/cpu/tasks');

function daemonGroupOf(cgroup: string): string {
  return join('/sys/fs/cgroup', HAS_CGROUP_V1 ? 'cpu' : '', cgroup, 'daemons');
}

async function limitCpu(cgroup: string, cores: number): Promise<void> {
  await mkdir(daemonGroupOf(cgroup), { recursive: true });
  const file = join(daemonGroupOf(cgroup), '..', HAS_CGROUP_V1 ? 'cpu.cfs_quota_us' : 'cpu.max');
  await writeFile(file, String(cores * CPU_PERIOD_US));
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

/** `unshare` and `nsenter` fork to enter a PID namespace, and forward no signals. */
function childOf({ pid }: ChildProcess): number {
  const child = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
  if (!(child > 0)) throw new Error(`process ${pid} has no child`);
  return child;
}

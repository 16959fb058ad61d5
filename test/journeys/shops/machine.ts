/**
 * A machine whose power can be cut. It has its own network, process ids, `/run` and boot id,
 * so a power cut ends all of its processes at once, and only the files on its disk survive.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, closeSync, openSync, readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../../../src/core/base/assert.ts';
import { answers } from '../../rig/docker.ts';
import { removeInstanceGroups } from '../../rig/instance-processes.ts';
import type { Network, NetworkHost } from '../../rig/network.ts';
import { until } from '../../rig/until.ts';
import { HQ, type MachineName } from './layout.ts';

const run = promisify(execFile);

/** Bounds a hang. A healthy wait takes a few seconds, and much longer on a loaded machine. */
export const WAIT_LIMIT_MS = 180_000;

/** A folder on each machine's own disk, for the `mounts` of containers. */
export const HOST_FOLDERS = '/srv';

/** Process 1. It runs in the machine's folder, and reaps orphans. */
const INIT = `set -e
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs tmpfs /dev/shm
mount --bind boot-id /proc/sys/kernel/random/boot_id
mount --bind srv ${HOST_FOLDERS}
echo booted
while :; do sleep 3600 & wait; done`;

export interface ShopMachineInit {
  readonly name: MachineName;
  readonly host: NetworkHost;
  /** The path of `tendril`. */
  readonly program: string;
  /** Its disk. */
  readonly folder: string;
  readonly logPath: string;
  /** Called if `tendril` exits although the journey did not stop it. */
  readonly onCrash: (status: string) => void;
}

export class ShopMachine {
  readonly name: MachineName;
  readonly address: string;
  readonly dataDirectory: string;
  readonly #network: Network;
  readonly #init: ShopMachineInit;
  /** The parent of its containers' control groups, which all machines share with the host. */
  readonly #cgroup = `tendril-journey-${randomUUID()}`;
  #power: { readonly unshare: ChildProcess; readonly initPid: number } | null = null;
  #tendril: ChildProcess | null = null;
  #uid: string | null = null;

  constructor(network: Network, init: ShopMachineInit) {
    this.#network = network;
    this.#init = init;
    this.name = init.name;
    this.address = init.host.address;
    this.dataDirectory = join(init.folder, 'tendril');
  }

  /** Its `/` as seen from the test, or null while it is off. */
  get root(): string | null {
    return this.#power && `/proc/${this.#power.initPid}/root`;
  }

  /** Gives a new machine a copy of this data root for its Docker Engine. */
  async installImages(dataRoot: string): Promise<void> {
    await mkdir(this.#init.folder, { recursive: true });
    await run('cp', ['--archive', dataRoot, join(this.#init.folder, 'docker')]);
  }

  /** Boots the machine and its Docker Engine, but not `tendril`. */
  async powerOn(): Promise<void> {
    const { folder, host } = this.#init;
    await mkdir(join(folder, 'srv'), { recursive: true });
    await writeFile(join(folder, 'boot-id'), `${randomUUID()}\n`);
    await this.#network.plugIn(this.name);
    // The machine also loses power if the test is killed.
    const words = [...host.command, 'unshare', '--pid', '--mount-proc', '--kill-child'];
    const unshare = spawn('setpriv', ['--pdeathsig', 'KILL', ...words, 'sh', '-c', INIT], {
      cwd: folder,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const [output] = await Promise.race([once(unshare.stdout, 'data'), once(unshare, 'exit')]);
    if (!String(output).includes('booted')) throw new Error(`${this.name} failed to boot`);
    this.#power = { unshare, initPid: childOf(unshare) };
    if (this.name !== HQ) await this.#startDocker();
  }

  async #startDocker(): Promise<void> {
    const logPath = `${this.#init.logPath}.docker`;
    const log = openSync(logPath, 'a');
    const flags = ['--data-root', join(this.#init.folder, 'docker')];
    const words = [...this.#enter(), 'dockerd', ...flags, '--cgroup-parent', `/${this.#cgroup}`];
    spawn('nsenter', words, { stdio: ['ignore', log, log] });
    closeSync(log);
    await until(
      `Docker answers on ${this.name}`,
      () => answers(`${this.root}/run/docker.sock`),
      WAIT_LIMIT_MS,
      () => readFileSync(logPath, 'utf8').slice(-2000),
    );
  }

  async powerOff(): Promise<void> {
    if (!this.#power) return;
    await this.#network.unplug(this.name);
    const { initPid, unshare } = this.#power;
    this.#power = null;
    this.#tendril = null;
    const ended = once(unshare, 'exit');
    process.kill(initPid, 'SIGKILL');
    await ended;
    if (this.#uid !== null) removeInstanceGroups(this.#uid);
    const groups = `/sys/fs/cgroup/${this.#cgroup} /sys/fs/cgroup/*/${this.#cgroup}`;
    await run('sh', ['-c', `find ${groups} -depth -type d -delete || true`]);
  }

  /** Resolves when `tendril` is up. Only the first start needs flags. */
  async startTendril(...flags: string[]): Promise<void> {
    const up = ['up', '--data-dir', this.dataDirectory, '--no-save-context', ...flags];
    const { program } = this.#init;
    const words = [...this.#enter(), process.execPath, program, ...up, '--log-format', 'json'];
    const tendril = spawn('nsenter', words, {
      env: { PATH: process.env.PATH },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#tendril = tendril;
    let output = '';
    let isUp = false;
    tendril.stderr.setEncoding('utf8').on('data', (text: string) => {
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
    const hasExited = () => tendril.exitCode !== null || tendril.signalCode !== null;
    await until(`tendril exits on ${this.name}`, hasExited, WAIT_LIMIT_MS);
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
    return readFileSync(join(this.dataDirectory, 'documents', name), 'utf8');
  }

  #enter(): string[] {
    const { initPid } = must(this.#power, `power on ${this.name}`);
    return ['--target', String(initPid), '--net', '--pid', '--mount'];
  }
}

/** `unshare` and `nsenter` fork to enter a PID namespace, and forward no signals. */
function childOf({ pid }: ChildProcess): number {
  const child = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
  if (!(child > 0)) throw new Error(`process ${pid} has no child`);
  return child;
}

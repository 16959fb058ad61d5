/** Runs `tendril up` below the agent, and frees the data directory of everything that uses it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Condition } from '../../../../async/condition.ts';
import { PAIR_VARIABLE } from '../../../../core/model/sites/pair-variable.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Logger } from '../../../../ports/logger.ts';
import { DRBD_DEVICE } from './mirror.ts';
import type { PairRecord } from './record.ts';
import { run, succeeds } from './run.ts';

const RESTART_MS = 1_000;
/** Longer than the node waits for its instances. */
const QUIET_MS = 15 * 60_000;
/** As the watchdog of the systemd unit, which only sees the agent. */
const HUNG_MS = 300_000;
const CGROUPS = '/sys/fs/cgroup';
const CONTAINER_ROOTS = '/run/tendril-roots';

interface SupervisedNodeComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly record: () => PairRecord;
  readonly onChange: () => void;
}

export class SupervisedNode {
  /** Whether the node has been asked to stop its instances. */
  wantsQuiet = false;
  /** Whether the node has connected to the agent since its start. */
  isListening = false;
  readonly #components: SupervisedNodeComponents;
  readonly #words: readonly string[];
  readonly #changes = new Condition();
  #child: ChildProcess | null = null;
  #startAtMs = 0;
  #heardAtMs = 0;
  #isQuiet = false;

  /** `words` are the arguments of `tendril`. */
  constructor(components: SupervisedNodeComponents, words: readonly string[]) {
    this.#components = components;
    this.#words = words;
  }

  /** Starts the node unless it runs, and kills it if it hangs. */
  ensureRunning(): void {
    const { clock, logger, record } = this.#components;
    const nowMs = clock.elapsedMs();
    if (this.#child && nowMs - this.#heardAtMs > HUNG_MS) this.#child.kill('SIGKILL');
    if (this.#child || nowMs < this.#startAtMs) return;
    const { partner, term } = record();
    const claim = JSON.stringify({ epoch: term.epoch, partner: partner?.hardware });
    // The launcher chooses the version that the mirror has. The node ends with the agent.
    const program = [process.execPath, process.argv[1] ?? '', ...this.#words];
    const child = spawn('setpriv', ['--pdeathsig', 'TERM', ...program], {
      env: { ...process.env, [PAIR_VARIABLE]: claim },
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    this.#child = child.on('error', ({ message }) => logger.error({ problem: message }, 'no node'));
    this.#heardAtMs = nowMs;
    child.once('close', () => {
      [this.#child, this.isListening] = [null, false];
      this.#startAtMs = clock.elapsedMs() + RESTART_MS;
      this.#changes.notifyAll();
    });
  }

  heard(): void {
    this.isListening = true;
    this.#heardAtMs = this.#components.clock.elapsedMs();
  }

  instancesStopped(): void {
    this.#isQuiet = true;
    this.#changes.notifyAll();
  }

  /** Leaves the instances running. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (!child) return;
    child.kill('SIGTERM');
    await once(child, 'close').catch(() => undefined);
    this.#startAtMs = 0;
  }

  /** Stops the instances in the order of their dependencies, then the node, then what is left. */
  async stopEverything(): Promise<void> {
    const { clock, onChange, record } = this.#components;
    [this.wantsQuiet, this.#isQuiet] = [true, false];
    onChange();
    await this.#changes.waitUntil(clock, QUIET_MS, () => this.#isQuiet || !this.#child);
    await this.stop();
    this.wantsQuiet = false;
    // Tasks and the instances of a node that was not running are still there.
    for (const group of list(CGROUPS, `tendril-${record().settings.uid}`))
      writeFileSync(join(group, 'cgroup.kill'), '1');
    for (const root of list(CONTAINER_ROOTS)) {
      await succeeds('umount', '--lazy', root);
      // This also detaches the copies in other mount namespaces.
      await rmdir(root);
    }
  }
}

function list(folder: string, prefix = ''): string[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.filter((name) => name.startsWith(prefix)).map((name) => join(folder, name));
}

export function isMirrorMounted(...target: string[]): Promise<boolean> {
  return succeeds('findmnt', '--source', DRBD_DEVICE, ...target.flatMap((one) => ['-M', one]));
}

/** An agent that was killed may have left the mirror mounted elsewhere. */
export async function mountMirror(target: string): Promise<void> {
  if (await isMirrorMounted(target)) return;
  await unmountMirror(target);
  await run('mount', '-t', 'ext4', '-o', 'noatime', DRBD_DEVICE, target);
}

/** Kills the programs that still use the mirror. */
export async function unmountMirror(target: string): Promise<void> {
  const unmount = ['umount', '--all-targets', '--recursive', DRBD_DEVICE] as const;
  if (!(await isMirrorMounted()) || (await succeeds(...unmount))) return;
  await succeeds('fuser', '--kill', '--mount', '--ismountpoint', target);
  await run('sleep', '1');
  await run(...unmount);
}

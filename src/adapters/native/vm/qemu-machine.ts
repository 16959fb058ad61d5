/**
 * The commands with which QEMU moves a machine and its disk (ADR 0032). The sequence is that of
 * "Live Block Device Operations" in the manual of QEMU.
 */
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import * as z from 'zod/mini';
import { Condition } from '../../../async/condition.ts';
import { sleep } from '../../../async/sleep.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { MachineFacts } from '../../../services/live-migration/core/machine-facts.ts';
import {
  allowedPauseMs,
  type TransferProgress,
} from '../../../services/live-migration/core/source.ts';
import type { InstanceFolders } from '../../shared/supervisor/instance.ts';
import { acceptFromQemu, connectToQemu } from './migration-sockets.ts';
import { DISK_NODE, MIGRATION_QMP_SOCKET } from './qemu-arguments.ts';
import { QmpClient } from './qmp.ts';

/** The name of the job that copies the disk, and of the node to which it writes. */
const MIRROR = 'mirror';
/**
 * By default QEMU sends at most 128 MiB/s. This value leaves the network link as the only limit.
 */
const BYTES_PER_SECOND = 2 ** 34;
const PROGRESS_EACH_MS = 250;
const CONNECT_EACH_MS = 20;

const count = z.int().check(z.minimum(0));
const answers = {
  'query-status': z.object({ status: z.string() }),
  'query-target': z.object({ arch: z.string() }),
  'query-kvm': z.object({ enabled: z.boolean() }),
  'query-version': z.object({ qemu: z.object({ major: count, minor: count }) }),
  'query-named-block-nodes': z.array(z.object({ 'node-name': z.string() })),
  'query-jobs': z.array(
    z.object({
      status: z.string(),
      error: z.optional(z.string()),
      'current-progress': count,
      'total-progress': count,
    }),
  ),
  'query-migrate': z.object({
    status: z._default(z.string(), 'none'),
    'error-desc': z.optional(z.string()),
    ram: z.optional(
      z.object({ transferred: count, remaining: count, total: count, 'dirty-sync-count': count }),
    ),
  }),
};
type Answer<Query extends keyof typeof answers> = z.output<(typeof answers)[Query]>;

const ENDED = ['none', 'completed', 'failed', 'cancelled'];

/** Returns null if QEMU is not running. A freshly started QEMU needs a moment before it listens. */
export async function openQemuMachine(
  clock: Clock,
  folders: InstanceFolders,
  isRunning: () => Promise<boolean>,
): Promise<QemuMachine | null> {
  const endMs = clock.elapsedMs() + limits.migrationSilenceMs;
  const events = { count: 0, stoppedAtMs: 0, changed: new Condition() };
  const onEvent = (name: string) => {
    if (name === 'STOP') events.stoppedAtMs = clock.elapsedMs();
    events.count += 1;
    events.changed.notifyAll();
  };
  const path = join(folders.work, MIGRATION_QMP_SOCKET);
  while (await isRunning())
    try {
      const qmp = await QmpClient.connect(clock, path, onEvent);
      return new QemuMachine({ clock, events, qmp }, folders);
    } catch (error) {
      if (clock.elapsedMs() > endMs) throw error;
      await sleep(clock, CONNECT_EACH_MS);
    }
  return null;
}

interface QemuMachineComponents {
  readonly clock: Clock;
  readonly qmp: QmpClient;
  /** The events that QEMU emits. */
  readonly events: {
    readonly count: number;
    readonly stoppedAtMs: number;
    readonly changed: Condition;
  };
}

interface CopyRequest {
  /**
   * Opens the stream to the other machine. The returned function joins this machine's stream to it.
   */
  readonly connect: () => Promise<(own: Duplex) => void>;
  readonly onProgress: (progress: TransferProgress) => void;
  /** Aborts the wait, but not the copy. */
  readonly signal: AbortSignal;
}

/** Each call rejects if QEMU refuses it or has exited. */
export class QemuMachine {
  /** Resolves when QEMU has exited, or after `close`. */
  readonly closed: Promise<void>;
  readonly #components: QemuMachineComponents;
  readonly #qmp: QmpClient;
  readonly #folders: InstanceFolders;
  /** The connections that QEMU has opened as the source of a migration. */
  readonly #sockets = new Set<Socket>();

  constructor(components: QemuMachineComponents, folders: InstanceFolders) {
    this.#components = components;
    this.#qmp = components.qmp;
    this.#folders = folders;
    this.closed = components.qmp.closed;
  }

  async facts(): Promise<MachineFacts> {
    const { arch: architecture } = await this.#query('query-target');
    const { enabled: hasKvm } = await this.#query('query-kvm');
    const { qemu } = await this.#query('query-version');
    // Only KVM on arm64 exposes the node's processor model to the guest
    // (vm/same-machine-everywhere).
    const processor = hasKvm && architecture === 'aarch64' ? armProcessor() : '';
    return { architecture, accelerator: hasKvm ? 'KVM' : 'emulation', processor, qemu };
  }

  /**
   * Returns the machine's run state. `empty` means that it was started as a migration target and
   * has not received the whole guest yet.
   */
  async state(): Promise<'empty' | 'paused' | 'running'> {
    const { status } = await this.#query('query-status');
    if (status === 'inmigrate') return 'empty';
    return status === 'running' ? 'running' : 'paused';
  }

  /**
   * Starts mirroring the disk, and resolves when the target has caught up. Later writes are
   * mirrored immediately.
   */
  async copyDisk(request: CopyRequest): Promise<void> {
    if (!(await this.#hasNode(DISK_NODE))) return;
    await this.#send('disk', request, (path) =>
      this.#qmp.execute('blockdev-add', {
        driver: 'nbd',
        'node-name': MIRROR,
        export: DISK_NODE,
        server: { type: 'unix', path },
      }),
    );
    request.signal.throwIfAborted();
    await this.#qmp.execute('blockdev-mirror', {
      'job-id': MIRROR,
      device: DISK_NODE,
      target: MIRROR,
      'auto-dismiss': false,
      sync: 'top', // only the overlay
      'copy-mode': 'write-blocking', // so the copy ends, however fast the guest writes
    });
    await this.#until(request.signal, async () => {
      const job = await this.#mirror();
      const { 'current-progress': sentBytes = 0, 'total-progress': totalBytes = 0 } = job ?? {};
      const remainingBytes = Math.max(totalBytes - sentBytes, 0);
      request.onProgress({ remainingBytes, totalBytes, sentBytes, passes: 0 });
      return job?.status === 'ready';
    });
  }

  /**
   * Copies the guest's memory until QEMU pauses the guest for the switchover. Resolves with the
   * time elapsed since that pause.
   */
  async copyMemory(request: CopyRequest): Promise<number> {
    await this.#enable('events', 'auto-converge', 'pause-before-switchover');
    await this.#qmp.execute('migrate-set-parameters', {
      'downtime-limit': allowedPauseMs(0),
      'max-bandwidth': BYTES_PER_SECOND,
    });
    await this.#send('memory', request, (path) =>
      this.#qmp.execute('migrate', { uri: `unix:${path}` }),
    );
    await this.#until(request.signal, async () => {
      const { ram, status } = await this.#migration();
      if (status === 'pre-switchover') return true;
      await this.#mirror();
      if (!ram) return false;
      const { remaining: remainingBytes, total: totalBytes, transferred: sentBytes } = ram;
      const passes = ram['dirty-sync-count'];
      request.onProgress({ remainingBytes, totalBytes, sentBytes, passes });
      await this.#qmp.execute('migrate-set-parameters', {
        'downtime-limit': allowedPauseMs(passes),
      });
      return false;
    });
    return this.#components.clock.elapsedMs() - this.#components.events.stoppedAtMs;
  }

  /** Completes the copies of the disk and the memory. The guest stays paused. */
  async copyRest(signal: AbortSignal): Promise<void> {
    if (await this.#mirror()) {
      // Despite its name, this command completes a mirror job that has caught up. The guest keeps
      // using its own disk.
      await this.#qmp.execute('block-job-cancel', { device: MIRROR });
      await this.#until(signal, async () => (await this.#mirror())?.status === 'concluded');
    }
    await this.#qmp.execute('migrate-continue', { state: 'pre-switchover' });
    await this.#until(signal, async () => (await this.#migration()).status === 'completed');
  }

  /** Prepares a migration target to receive the disk and memory streams. */
  async listen(): Promise<void> {
    await this.#enable('events');
    if (await this.#hasNode(DISK_NODE)) {
      const addr = { type: 'unix', data: { path: 'incoming-disk' } };
      await this.#qmp.execute('nbd-server-start', { addr, 'max-connections': 1 });
      const exported = { type: 'nbd', id: DISK_NODE, 'node-name': DISK_NODE, writable: true };
      await this.#qmp.execute('block-export-add', exported);
    }
    await this.#qmp.execute('migrate-incoming', { uri: 'unix:incoming-memory' });
  }

  connect(stream: 'disk' | 'memory'): Promise<Duplex> {
    return connectToQemu(this.#folders, `incoming-${stream}`);
  }

  /** Resolves when a migration target has received the whole guest. */
  received(signal: AbortSignal): Promise<void> {
    return this.#until(signal, async () => (await this.state()) !== 'empty');
  }

  /** Cancels all copies, and resumes the guest if it is paused. */
  async resume(): Promise<void> {
    const signal = AbortSignal.timeout(limits.migrationSilenceMs);
    for (const socket of this.#sockets) socket.destroy();
    await this.#qmp.execute('migrate_cancel');
    await this.#until(signal, async () =>
      ENDED.includes((await this.#query('query-migrate')).status),
    );
    // This command fails unless this QEMU was a target with a disk.
    await this.#qmp.execute('nbd-server-stop').catch(() => undefined);
    if ((await this.state()) === 'paused') await this.#qmp.execute('cont');
    await this.#removeMirror(signal);
  }

  /** Closes the connections to QEMU, but leaves QEMU running. */
  close(): void {
    this.#qmp.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #removeMirror(signal: AbortSignal): Promise<void> {
    const status = async () => (await this.#query('query-jobs'))[0]?.status;
    if ((await status()) !== undefined) {
      // This command fails if the job has already finished.
      await this.#qmp.execute('job-cancel', { id: MIRROR }).catch(() => undefined);
      await this.#until(signal, async () => (await status()) === 'concluded');
      await this.#qmp.execute('job-dismiss', { id: MIRROR });
    }
    if (await this.#hasNode(MIRROR))
      await this.#qmp.execute('blockdev-del', { 'node-name': MIRROR });
  }

  async #send(
    name: string,
    { connect, signal }: CopyRequest,
    ask: (path: string) => Promise<unknown>,
  ): Promise<void> {
    const attach = await connect();
    signal.throwIfAborted();
    const accept = (socket: Socket) => {
      this.#sockets.add(socket);
      attach(socket);
    };
    await acceptFromQemu(this.#folders, `outgoing-${name}`, accept, ask);
  }

  /**
   * Returns the status of the job that copies the disk, or undefined if there is no disk. Rejects
   * if the copy has failed.
   */
  async #mirror(): Promise<Answer<'query-jobs'>[number] | undefined> {
    const [job] = await this.#query('query-jobs');
    if (job?.error === undefined) return job;
    throw new CodedError('runtime_failed', `QEMU cannot copy the disk: ${job.error}`);
  }

  /** Returns the status of the memory migration. Rejects if it has failed. */
  async #migration(): Promise<Answer<'query-migrate'>> {
    const migration = await this.#query('query-migrate');
    const { status, 'error-desc': problem = status } = migration;
    if (status !== 'failed' && status !== 'cancelled') return migration;
    throw new CodedError('runtime_failed', `QEMU cannot copy the memory: ${problem}`);
  }

  async #hasNode(name: string): Promise<boolean> {
    const nodes = await this.#query('query-named-block-nodes', { flat: true });
    return nodes.some((node) => node['node-name'] === name);
  }

  async #enable(...names: readonly string[]): Promise<void> {
    const capabilities = names.map((capability) => ({ capability, state: true }));
    await this.#qmp.execute('migrate-set-capabilities', { capabilities });
  }

  /**
   * Waits until `isDone` returns true. Rechecks at each QEMU event, so that a polling interval does
   * not lengthen the guest's pause.
   */
  async #until(signal: AbortSignal, isDone: () => Promise<boolean>): Promise<void> {
    const { clock, events } = this.#components;
    for (;;) {
      const seen = events.count;
      const isOver = await isDone();
      signal.throwIfAborted();
      if (isOver) return;
      await events.changed.waitUntil(clock, PROGRESS_EACH_MS, () => events.count > seen);
    }
  }

  async #query<Query extends keyof typeof answers>(
    query: Query,
    parameters?: object,
  ): Promise<Answer<Query>> {
    const { data } = parseBounded(answers[query], await this.#qmp.execute(query, parameters));
    if (data === undefined)
      throw new CodedError('runtime_failed', `QEMU: ${query}: invalid response`);
    return data as Answer<Query>;
  }
}

function armProcessor(): string {
  const fields = readFileSync('/proc/cpuinfo', 'utf8').matchAll(
    /^CPU (?:implementer|part)\s*: (\S+)/gm,
  );
  return [...new Set([...fields].map(([, value]) => value))].join(' ');
}

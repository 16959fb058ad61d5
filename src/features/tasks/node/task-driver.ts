/**
 * Runs the tasks of a node: gives its core one input at a time, and carries out its effects through
 * runtimes that only tasks use.
 */

import { InputQueue } from '../../../async/input-queue.ts';
import { scopeOfAttempt } from '../../../core/access/scopes.ts';
import { must, unreachable } from '../../../core/base/assert.ts';
import { ClockHistory } from '../../../core/base/clock-history.ts';
import { ZERO } from '../../../core/capacity/vectors.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import type { DiskVerdict } from '../../../core/model/messages/disk-use.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { type BlobReference, blobOf, type FileBlob } from '../../../core/model/spec/artifact.ts';
import type { RuntimeName, ServiceSpec } from '../../../core/model/spec/service.ts';
import { assignmentCompleter } from '../../../drivers/agent/complete-assignment.ts';
import { type InstanceHook, InstanceHooks } from '../../../drivers/agent/instance-hooks.ts';
import { NODE_UNABLE } from '../../../drivers/agent/instance-runner.ts';
import { createDeviceHook } from '../../../drivers/agent/node-devices.ts';
import { OutputReader } from '../../../drivers/agent/output-reader.ts';
import type { RunningWorkload, WorkloadHost } from '../../../drivers/agent/workload-driver.ts';
import { closeAll } from '../../../drivers/close-all.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import { Retries } from '../../../drivers/retries.ts';
import { createSecretHook } from '../../../drivers/secrets/secret-hook.ts';
import {
  SecretOpener,
  type SecretOpenerComponents,
} from '../../../drivers/secrets/secret-opener.ts';
import { WakeTimer } from '../../../drivers/wake-timer.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { LogQuery, Runtime, RuntimeExit } from '../../../ports/runtime.ts';
import { clientOfTask } from '../../../services/connections/core/client-ids.ts';
import type { ArtifactLoader, ArtifactUser } from '../../artifacts/node/artifact-loader.ts';
import { taskLimits } from '../core/limits.ts';
import {
  type FoundTask,
  isSuccessfulExit,
  type NodeTaskEffect,
  type NodeTaskInput,
  NodeTasks,
  type TaskExit,
  type TaskNote,
} from '../core/node-tasks.ts';
import type { TaskOrders } from '../core/task-messages.ts';
import { LateRuntimes } from './late-runtimes.ts';
import { createTaskNetworkHook, createTaskVolumeHook } from './task-hooks.ts';
import { TaskReporter } from './task-reporter.ts';

export interface TaskDriverComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The runtimes dedicated to tasks. This driver opens and closes them. */
  readonly runtimes: readonly Runtime[];
  readonly secrets: SecretOpenerComponents;
  readonly featureHooks: readonly InstanceHook[];
  /** Stores output files. */
  readonly artifacts: Pick<ArtifactLoader, 'keep' | 'markExpiring' | 'retain'>;
  readonly host: WorkloadHost;
}

/** What the driver needs to know about a task while its files are on disk. */
interface KnownTask {
  /** Needed to keep the task's secrets out of its results, and its artifacts from being removed. */
  readonly spec: Pick<ServiceSpec, 'blobs' | 'sealed'> &
    Partial<Pick<ServiceSpec, 'objects' | 'uses'>>;
}

/**
 * Encodes the metadata (the "note") that a runtime stores with each task, so that the node can
 * restore the task after a restart.
 */
type StoredNote = TaskNote & KnownTask;

/** A task that succeeded while the node was off, and whose output files are not stored yet. */
interface UnreadTask {
  readonly id: string;
  readonly runtime: Runtime;
  readonly exit: Omit<TaskExit, 'output'>;
}

/** A start that fails with one of these codes may succeed on another node. */
const OF_NODES: readonly ErrorCode[] = [
  ...NODE_UNABLE,
  'artifact_unavailable',
  'data_dir_read_only',
  'disk_full',
  'volume_missing',
];
const WAS_OFF = 'the node was down';

export class TaskDriver {
  readonly #components: TaskDriverComponents;
  readonly #runtimes: ReadonlyMap<RuntimeName, Runtime>;
  readonly #core: NodeTasks;
  readonly #secrets: SecretOpener;
  readonly #hooks: InstanceHooks;
  readonly #output: OutputReader;
  readonly #retries: Retries;
  /** One controller per active task, which is aborted when the task ends. */
  readonly #active = new Map<string, AbortController>();
  /** Starts in progress, by task. A start can be slow, because it fetches artifacts. */
  readonly #starts = new Map<string, Promise<NodeTaskInput>>();
  readonly #known = new Map<string, KnownTask>();
  /** The output files that have been stored so far, by task. */
  readonly #unreported = new Map<string, readonly FileBlob[]>();
  readonly #inputs = new InputQueue<NodeTaskInput>((input) => {
    for (const effect of this.#core.step(this.#components.clock.elapsedMs(), input))
      this.#perform(effect);
  });
  readonly #timer: WakeTimer;
  readonly #reporter: TaskReporter;
  readonly #lateRuntimes: LateRuntimes;
  /** Resolves when the core knows the tasks that have been listed so far. */
  #isRestored = Promise.resolve();
  #isClosed = false;

  constructor(components: TaskDriverComponents) {
    const { clock, host, logger, runtimes, secrets } = components;
    this.#components = components;
    this.#runtimes = new Map(runtimes.map((runtime) => [runtime.name, runtime]));
    this.#core = new NodeTasks({ ...host, outputsKept: taskLimits.taskOutputs });
    this.#secrets = new SecretOpener(secrets);
    const complete = assignmentCompleter(host.node, this.#secrets, (task) => ({
      ...host.networks.variablesOf(clientOfTask(task.id)),
      ...host.devices.variablesOf(task),
    }));
    this.#retries = new Retries({ clock, logger });
    this.#hooks = new InstanceHooks(
      {
        network: createTaskNetworkHook(host, this.#retries, this.#runtimes.get('container')),
        volumes: createTaskVolumeHook(host),
        devices: createDeviceHook(host.devices),
        secrets: createSecretHook(this.#secrets, complete),
        features: components.featureHooks,
      },
      // Release a task's devices as soon as it stops, so that others can use them. The task itself
      // stays in its runtime to keep its output.
      { releasedWhenStopped: ['features', 'devices', 'network'] },
    );
    components.artifacts.retain(() => this.#outputs());
    this.#reporter = new TaskReporter({ clock, core: this.#core, host });
    this.#lateRuntimes = new LateRuntimes({
      clock,
      adopt: (name) => this.#adopt(this.#runtime(name)),
      carryOut: (orders) => this.#carryOut(orders),
      failed: (error) => this.#failed(error),
    });
    this.#output = new OutputReader(clock, (id) => {
      const task = this.#known.get(id);
      return task ? this.#secrets.valuesOf([task]) : null;
    });
    const dueMs = (): number | null => {
      const wakeMs = this.#core.nextWakeMs();
      return wakeMs === Number.POSITIVE_INFINITY ? null : wakeMs;
    };
    this.#timer = new WakeTimer(clock, dueMs, () => this.#take({ type: 'timePassed' }));
  }

  /**
   * Finds the tasks from before a restart. Their output files can be large, so this does not wait
   * for them, and the tasks count as running until the files are stored.
   */
  async start(): Promise<void> {
    const found: FoundTask[] = [];
    const unread: UnreadTask[] = [];
    const late: RuntimeName[] = [];
    const restored = this.#deferExits();
    for (const runtime of this.#runtimes.values()) {
      const exited = (id: string, exit: RuntimeExit): void =>
        this.#handleOutcome(this.#isRestored.then(() => this.#ended(runtime, id, exit)));
      await runtime.open({ exited });
      const listed = await this.#find(runtime, unread);
      if (listed) found.push(...listed);
      else late.push(runtime.name);
    }
    await this.#hooks.restore({
      assigned: found.map(({ id }) => ({ id, ...this.#known.get(id) })),
      found: found.map(({ id }) => id),
      running: new Set(found.flatMap(({ id, isRunning }) => (isRunning ? id : []))),
    });
    this.#take({ type: 'restored', found });
    restored();
    this.#lateRuntimes.watch(late);
    this.#readFiles(unread).catch((error) => this.#failed(error));
  }

  /**
   * Defers exit handling until the returned function is called, because a task may exit between the
   * time it is listed and the time the core knows about it.
   */
  #deferExits(): () => void {
    let restored = (): void => {};
    this.#isRestored = new Promise<void>((resolve) => {
      restored = resolve;
    });
    return restored;
  }

  async #adopt(runtime: Runtime): Promise<boolean> {
    if (!(await runtime.detect()).available) return false;
    const unread: UnreadTask[] = [];
    const restored = this.#deferExits();
    const found = await this.#find(runtime, unread);
    if (found) this.#take({ type: 'restored', found });
    restored();
    this.#readFiles(unread).catch((error) => this.#failed(error));
    return found !== null;
  }

  isRunning(id: string): boolean {
    return this.#active.has(id);
  }

  /** The assignments of all tasks whose files are still on disk. */
  get assignments(): Iterable<ArtifactUser> {
    return this.#known.values();
  }

  /** The output files that the parent has not recorded. */
  #outputs(): readonly BlobReference[] {
    const { reports } = this.#core;
    return [...reports]
      .flatMap(([id, { outputs }]) => outputs ?? this.#unreported.get(id) ?? [])
      .map(blobOf);
  }

  received(orders: TaskOrders): void {
    this.#lateRuntimes.received(orders);
  }

  #carryOut(orders: TaskOrders): void {
    this.#take({ type: 'ordersReceived', orders });
    // Until the parent has recorded the result, the output files may have to be read again, and an
    // engine reads from a container only if its mounts exist.
    for (const id of orders.recorded) if (!this.isRunning(id)) this.#secrets.removeFiles(id);
  }

  diskFull(): void {
    this.#take({ type: 'diskFull' });
  }

  get running(): readonly RunningWorkload[] {
    return [...this.#core.active].map(([id, { hasExited, isStarting, note, runtime }]) => ({
      id,
      scope: scopeOfAttempt(id),
      declaredBytes: note.need.diskBytes,
      runtime: this.#runtime(runtime),
      isStarting,
      access: hasExited ? undefined : note.access,
      uses: this.#known.get(id)?.spec.uses ?? [],
    }));
  }

  diskChecked(verdict: DiskVerdict): void {
    this.#take({ type: 'diskChecked', verdict });
  }

  /** Call this when services may have freed capacity. */
  capacityChanged(): void {
    if (this.#core.isAnyWaiting) this.#take({ type: 'timePassed' });
  }

  holdsChanged(): void {
    this.#take({ type: 'timePassed' });
  }

  discover(): Promise<void> {
    return this.#lateRuntimes.adoptAll();
  }

  /** The output of a task, or null if the node does not have it. */
  logs(id: string, query: LogQuery): AsyncIterable<Uint8Array> | null {
    const output = this.#core.outputOf(id);
    if (output === undefined) return null;
    return this.#logsOnceStarted(this.#runtime(output.runtime), output.id, query);
  }

  async *#logsOnceStarted(runtime: Runtime, id: string, query: LogQuery) {
    await this.#starts.get(id);
    const ended = this.#active.get(id)?.signal ?? AbortSignal.abort();
    yield* runtime.logs(id, { ...query, ended });
  }

  /** Shuts down the driver, and leaves running tasks running. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.cancel();
    this.#lateRuntimes.close();
    this.#reporter.cancel();
    this.#retries.close();
    this.#hooks.close();
    await closeAll([...this.#runtimes.values()].map((runtime) => () => runtime.close()));
  }

  #runtime(name: RuntimeName): Runtime {
    return must(this.#runtimes.get(name), `runtime ${name}`);
  }

  #take(input: NodeTaskInput): void {
    if (this.#isClosed || !this.#inputs.take(input)) return;
    this.#hooks.cancelDownloadsUnless((id) => this.#core.active.get(id)?.stopping === null);
    this.#timer.set();
    this.#reporter.changed(this.#active.size > 0);
  }

  /** Lists the tasks in a runtime that the driver does not know, or null if it does not respond. */
  async #find(runtime: Runtime, unread: UnreadTask[]): Promise<FoundTask[] | null> {
    const found: FoundTask[] = [];
    const listed = await runtime.list().catch(() => null);
    if (listed === null) return null;
    for (const { exitCode, id, note: text, running: isRunning } of listed) {
      if (text === undefined || this.#known.has(id)) continue;
      const { spec, ...note } = readNote(this.#components.clock, text);
      this.#known.set(id, { spec });
      const exit = {
        exitCode,
        reason: exitCode === null ? WAS_OFF : `exited with code ${exitCode}`,
      };
      const task = { id, runtime: runtime.name, ...exit };
      if (isRunning) {
        this.#active.set(id, new AbortController());
        found.push({ ...task, isRunning, note, output: '' });
      } else if (isSuccessfulExit(note, exitCode) && note.outputs !== undefined) {
        unread.push({ id, runtime, exit });
        // The task has exited, so it needs no capacity and can no longer time out.
        const ended = { ...note, need: ZERO, timeoutMs: undefined, access: undefined };
        found.push({ ...task, isRunning: true, note: ended, output: '' });
      } else found.push({ ...task, isRunning, note, output: await this.#readEnd(runtime, id) });
    }
    return found;
  }

  /**
   * Stores the output files of tasks that finished while the node was down. Skips tasks that the
   * parent has stopped in the meantime, which it does if it has already recorded their results.
   */
  async #readFiles(unread: readonly UnreadTask[]): Promise<void> {
    for (const { exit, id, runtime } of unread) {
      if (this.#isClosed) return;
      if (this.#core.reports.has(id)) this.#take(await this.#ended(runtime, id, exit));
    }
  }

  #perform(effect: NodeTaskEffect): void {
    switch (effect.type) {
      case 'startTask':
        this.#handleOutcome(this.#noteStart(effect));
        return;
      case 'stopTask':
        this.#handleOutcome(this.#stop(effect));
        return;
      case 'removeTask':
        this.#remove(effect).catch((error) => this.#failed(error));
        return;
      default:
        unreachable(effect);
    }
  }

  #noteStart(effect: Extract<NodeTaskEffect, { type: 'startTask' }>): Promise<NodeTaskInput> {
    const { id } = effect.assignment;
    const start = this.#start(effect).finally(() => this.#starts.delete(id));
    this.#starts.set(id, start);
    return start;
  }

  async #start({
    assignment: declared,
    note,
  }: Extract<NodeTaskEffect, { type: 'startTask' }>): Promise<NodeTaskInput> {
    const { id } = declared;
    this.#known.set(id, declared);
    try {
      const { artifacts, image } = await this.#hooks.download(declared);
      const request = { assignment: declared, artifacts, image, hostPorts: {}, address: '' };
      await this.#hooks.start(request, (prepared) => {
        const runtime = this.#runtime(declared.spec.runtime);
        this.#active.set(id, new AbortController());
        return runtime.start({
          ...prepared,
          note: writeNote(this.#components.clock, note, declared),
        });
      });
      return { type: 'started', id };
    } catch (error) {
      this.#active.delete(id);
      this.#known.delete(id);
      await this.#hooks.release(id, 'failed');
      const isCoded = error instanceof CodedError;
      if (!isCoded) logDefect(this.#components.logger, error, `start of ${id}`);
      const reason = error instanceof Error ? error.message : String(error);
      const isNodeUnable = isCoded && OF_NODES.includes(error.code);
      return { type: 'startFailed', id, reason, isNodeUnable };
    }
  }

  async #stop({
    graceMs,
    id,
    runtime: name,
  }: Extract<NodeTaskEffect, { type: 'stopTask' }>): Promise<NodeTaskInput> {
    const runtime = this.#runtime(name);
    await this.#retries.untilDone(`stopping ${id}`, () => runtime.stop(id, graceMs));
    return this.#ended(runtime, id, { exitCode: null, reason: 'stopped' });
  }

  async #remove({ id, runtime }: Extract<NodeTaskEffect, { type: 'removeTask' }>): Promise<void> {
    await this.#retries.untilDone(`removing ${id}`, () => this.#runtime(runtime).remove(id));
    this.#known.delete(id);
    this.#unreported.delete(id);
    await this.#hooks.release(id, 'removed');
  }

  async #ended(
    runtime: Runtime,
    id: string,
    exit: Omit<TaskExit, 'output'>,
  ): Promise<NodeTaskInput> {
    this.#active.get(id)?.abort();
    this.#active.delete(id);
    this.#take({ type: 'exited', id });
    await this.#hooks.release(id, 'stopped');
    const paths = this.#core.outputsOf(id, exit.exitCode);
    return { type: 'ended', id, exit: await this.#withFiles(runtime, id, exit, paths) };
  }

  /** Adds the tail of the task's output, and the output files at `paths`. */
  async #withFiles(
    runtime: Runtime,
    id: string,
    exit: Omit<TaskExit, 'output'>,
    paths: readonly string[] | undefined,
  ): Promise<TaskExit> {
    const output = await this.#readEnd(runtime, id);
    if (paths === undefined) return { ...exit, output };
    const { artifacts } = this.#components;
    const expiring = this.#core.active.get(id)?.note.expiringOutputs;
    const outputs: FileBlob[] = [];
    this.#unreported.set(id, outputs);
    for (const path of paths) {
      try {
        const file = await artifacts.keep(() => runtime.readFile(id, path));
        outputs.push(file);
        if (expiring?.includes(path)) await artifacts.markExpiring(file.sha256);
      } catch (error) {
        if (!(error instanceof CodedError)) throw error;
        return {
          ...exit,
          output,
          reason: `output file ${path} could not be stored: ${error.message}`,
        };
      }
    }
    return { ...exit, output, outputs };
  }

  async #readEnd(runtime: Runtime, id: string): Promise<string> {
    return this.#output.endOf(id, await this.#output.read(runtime, id));
  }

  #handleOutcome(outcome: Promise<NodeTaskInput>): void {
    outcome.then((input) => this.#take(input)).catch((error) => this.#failed(error));
  }

  #failed(error: Error): void {
    if (!this.#isClosed) this.#components.host.failed(error);
  }
}

/**
 * Serialises a task's note. It stores wall-clock time, because the monotonic clock resets when the
 * process restarts.
 */
function writeNote(clock: Clock, note: TaskNote, { spec }: Assignment): string {
  const { blobs, objects, sealed, uses } = spec;
  const stored: StoredNote = {
    ...note,
    startedMs: clock.nowMs(),
    spec: { blobs, objects, sealed, uses },
  };
  return JSON.stringify(stored);
}

function readNote(clock: Clock, text: string): StoredNote {
  const note = JSON.parse(text) as StoredNote; // this node has written it
  const history = new ClockHistory();
  history.read(clock.nowMs());
  const ranMs = history.ageOf(note.startedMs);
  return { ...note, startedMs: clock.elapsedMs() - ranMs };
}

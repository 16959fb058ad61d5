/**
 * Keeps the records, output and exits of instances that outlive tendril. Each has a leader, which
 * is a child of tendril or has been adopted through its record. A subclass starts and kills the
 * processes.
 *
 * Changes to one instance run one at a time (`queue`). Exits are reported from that queue, so an
 * exit never precedes the start to which it belongs.
 */
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { waitAtMost } from '../../../async/sleep.ts';
import { must } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Endpoint } from '../../../core/model/messages/messages.ts';
import { LEFTOVER_WAIT_MS } from '../../../io/remove-folder.ts';
import type { Clock } from '../../../ports/clock.ts';
import type {
  FoundInstance,
  LogQuery,
  RuntimeExit,
  RuntimeListener,
  StartRequest,
} from '../../../ports/runtime.ts';
import { fileFailure } from '../linux/io-errors.ts';
import { bootId } from '../linux/proc.ts';
import { ExitWaiter } from './exit-waiter.ts';
import { NativeInstance } from './instance.ts';
import { LogChecks } from './logs/log-checks.ts';
import { RecordCopies, readRecord } from './record.ts';
import { adoptedRun, type InstanceRun, isAlive, type ProcessScope, runOf } from './run.ts';

/** How often adopted processes are checked. */
const POLL_MS = 500;

/** The kernel's report about a child, or why tendril has received none. */
export type LeaderEnd =
  | { readonly code: number | null; readonly signal: NodeJS.Signals | null }
  | 'while down'
  | 'while adopted';

export abstract class Supervisor {
  protected readonly instances = new Map<string, NativeInstance>();
  protected readonly queue = new KeyedQueue();
  protected readonly waiter: ExitWaiter;
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #copies: RecordCopies;
  readonly #logChecks: LogChecks;
  #listener: RuntimeListener | null = null;
  #cancelPoll: (() => void) | null = null;
  #closed = false;

  /** `owner` distinguishes this supervisor from all others on the machine. */
  constructor(clock: Clock, directory: string, owner: string) {
    this.#copies = new RecordCopies(owner);
    this.#clock = clock;
    this.#directory = directory;
    this.waiter = new ExitWaiter(clock);
    this.#logChecks = new LogChecks(clock, {
      logs: () => [...this.instances.values()].map(({ log }) => log),
      onChecked: () => this.#watch(),
    });
  }

  /** Starts the leader and calls `spawned`. Leaves no process behind if it rejects. */
  protected abstract launch(instance: NativeInstance, request: StartRequest): Promise<void>;
  /** Asks the instance to exit, and waits at most `graceMs`. */
  protected abstract terminate(
    instance: NativeInstance,
    run: InstanceRun,
    graceMs: number,
  ): Promise<void>;
  /** Resolves when no process of the run is left. May be called repeatedly. */
  protected abstract killAll(instance: NativeInstance, run: InstanceRun): Promise<void>;
  protected abstract explainEnd(
    instance: NativeInstance,
    run: InstanceRun,
    end: LeaderEnd,
  ): RuntimeExit;
  protected abstract removeFiles(instance: NativeInstance): Promise<void>;
  /** Removes what a crash has left behind, once `open` has read the records. */
  protected abstract removeStrays(orphanedCgroups: readonly string[]): Promise<void>;
  /** Kills what `removeStrays` or a failed start could not. Rejects if processes remain. */
  protected abstract killRemains(instance: NativeInstance): Promise<void>;
  /** The user id that only this instance has. */
  protected uidOf?(instance: NativeInstance): number | null;
  /** Called for each running instance whenever the size of its output is checked. */
  protected trimFiles?(instance: NativeInstance): void;

  async open(listener: RuntimeListener): Promise<void> {
    this.#listener = listener;
    const orphanedCgroups: string[] = [];
    try {
      mkdirSync(this.#directory, { recursive: true, mode: 0o750 });
      for (const entry of readdirSync(this.#directory, { withFileTypes: true }))
        if (entry.isDirectory()) orphanedCgroups.push(...this.#recover(entry.name));
    } catch (error) {
      throw fileFailure(error, this.#directory);
    }
    await waitAtMost(this.#clock, LEFTOVER_WAIT_MS, this.queue.settled());
    await this.removeStrays(orphanedCgroups);
    await this.#logChecks.check();
    this.#watch();
  }

  async list(): Promise<readonly FoundInstance[]> {
    return [...this.instances.values()].map((instance) => instance.describe());
  }

  start(request: StartRequest): Promise<readonly Endpoint[]> {
    const { id } = request.assignment;
    return this.queue.run(id, async () => {
      if (this.#closed) throw new CodedError('unavailable', 'the runtime is closed');
      const known = this.instances.get(id);
      if (known?.run) {
        if (known.run.exit === null) return known.endpoints;
        await this.#finish(known, known.run);
      }
      const instance = known ?? new NativeInstance(this.#directory, id);
      try {
        await this.launch(instance, request);
      } catch (error) {
        if (known === undefined) await this.removeFiles(instance);
        throw error;
      }
      this.instances.set(id, instance);
      this.#logChecks.reset(); // it may write fast from the beginning
      this.#watch();
      return instance.endpoints;
    });
  }

  stop(id: string, graceMs: number): Promise<void> {
    this.#expectEnd(id);
    return this.queue.run(id, () => this.#end(id, graceMs));
  }

  remove(id: string): Promise<void> {
    this.#expectEnd(id);
    return this.queue.run(id, async () => {
      const instance = this.instances.get(id);
      if (instance === undefined) return;
      await this.#end(id, 0);
      instance.log.close();
      try {
        await this.removeFiles(instance);
        this.#copies.remove(id);
      } catch (error) {
        throw fileFailure(error, instance.folders.own);
      }
      this.instances.delete(id);
    });
  }

  async *logs(id: string, query: LogQuery): AsyncGenerator<Uint8Array> {
    const instance = this.instances.get(id);
    if (instance === undefined) throw new CodedError('not_found', `instance ${id}`);
    yield* instance.readLogs(query);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#cancelPoll?.();
    this.#logChecks.close();
    this.waiter.close();
    await this.queue.settled();
    for (const { run, log } of this.instances.values()) {
      run?.child?.removeAllListeners();
      log.close();
    }
    this.instances.clear();
  }

  /** The ids of the instances that may have processes. */
  protected listLiving(): ReadonlySet<string> {
    return new Set([...this.instances.values()].flatMap(({ id, run }) => (run ? id : [])));
  }

  /**
   * Records a newly spawned child and watches for its exit. Must be called synchronously after
   * `spawn`, because /proc shows an exited child only until Node reaps it.
   */
  protected spawned(
    instance: NativeInstance,
    child: ChildProcess,
    scope: ProcessScope,
    endpoints: readonly Endpoint[],
  ): void {
    const run = runOf(child, scope);
    child.on('exit', (code, signal) => this.#leaderEnded(instance, run, { code, signal }));
    child.unref();
    instance.recordStart(run, endpoints);
    this.#copies.add(instance.id, instance.folders.own);
  }

  /**
   * Marks the instance as stopping, so that its exit is not reported as a failure. Called before
   * the stop is queued.
   */
  #expectEnd(id: string): void {
    const run = this.instances.get(id)?.run;
    if (run) run.stopRequested = run.exit === null;
  }

  #leaderEnded(instance: NativeInstance, run: InstanceRun, end: LeaderEnd): void {
    const exit = this.explainEnd(instance, run, end);
    run.exit = exit;
    if (this.#closed || run.stopRequested) return;
    const clearing = this.queue.run(instance.id, async () => {
      if (instance.run === run) await this.#finish(instance, run);
    });
    clearing.catch((error: unknown) => {
      // Some of the instance's processes cannot be killed, or tendril is exiting. The next start
      // kills them first.
      if (!this.#closed)
        this.#listener?.exited(instance.id, {
          ...exit,
          reason: `${exit.reason}; ${(error as Error).message}`,
        });
    });
  }

  /** Kills the remaining processes after the leader has exited, then reports the exit. */
  async #finish(instance: NativeInstance, run: InstanceRun): Promise<void> {
    const exit = must(run.exit, 'exit of an ended run');
    await this.killAll(instance, run);
    instance.run = null;
    instance.exitCode = exit.exitCode;
    instance.recordExit(run, exit);
    if (!run.stopRequested) this.#listener?.exited(instance.id, exit);
    await instance.log.check().catch(() => {});
  }

  async #end(id: string, graceMs: number): Promise<void> {
    const instance = this.instances.get(id);
    const run = instance?.run;
    if (!instance) return;
    if (!run) return await this.killRemains(instance);
    if (run.exit === null) run.stopRequested = true;
    if (graceMs > 0) await this.terminate(instance, run, graceMs);
    await this.killAll(instance, run);
    run.exit ??= { exitCode: null, reason: 'stopped' };
    await this.#finish(instance, run);
  }

  /**
   * Restores an instance from its record. Returns its control groups if its leader has exited
   * meanwhile.
   */
  #recover(id: string): readonly string[] {
    const instance = new NativeInstance(this.#directory, id);
    let record = readRecord(instance.folders.own);
    if (record === 'none') {
      // The instance's start never finished. If the folder cannot be removed now, `list` reports
      // the instance, so that it is removed later.
      void this.queue.run(id, () =>
        this.removeFiles(instance).catch(() => this.instances.set(id, instance)),
      );
      return [];
    }
    this.instances.set(id, instance);
    if (record === 'unreadable') record = this.#copies.read(id);
    if (typeof record === 'string') return [];
    instance.endpoints = record.endpoints;
    instance.note = record.note;
    instance.exitCode = record.exit?.exitCode ?? null;
    if (record.exit !== null) return [];
    const run = adoptedRun(record, this.uidOf?.(instance) ?? null);
    if (record.bootId === bootId() && isAlive(run)) {
      instance.run = run;
      return [];
    }
    const exit = this.explainEnd(instance, run, 'while down');
    instance.exitCode = exit.exitCode;
    instance.recordExit(run, exit);
    return run.cgroups;
  }

  /**
   * Schedules the periodic checks of processes and logs. Their timers are active only while
   * instances are running.
   */
  #watch(): void {
    const running = [...this.instances.values()].filter(
      ({ run }) => run !== null && run.exit === null,
    );
    if (this.#closed || running.length === 0) return;
    for (const instance of running) this.trimFiles?.(instance);
    this.#logChecks.start();
    if (running.some(({ run }) => run?.child === null))
      this.#cancelPoll ??= this.#clock.startTimer(POLL_MS, () => {
        this.#cancelPoll = null;
        this.#pollAdopted();
        this.#watch();
      });
  }

  #pollAdopted(): void {
    for (const instance of this.instances.values()) {
      const { run } = instance;
      if (run === null || run.child !== null || run.exit !== null || run.stopRequested) continue;
      if (!isAlive(run)) this.#leaderEnded(instance, run, 'while adopted');
    }
  }
}

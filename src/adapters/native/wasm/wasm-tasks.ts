/**
 * The runtime `wasm` for tasks. Like a process, a task has its own folders and output, but it runs
 * in a warm process from wasm-pool.ts. Stopping a task kills that process.
 *
 * When tendril exits, a runner finishes its task, writes the exit code to a file, and exits. After
 * a restart, a task therefore either has an exit code or keeps running for as long as its runner
 * does.
 */
import { mkdirSync, readdirSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { waitAtMost } from '../../../async/sleep.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { artifactOfModule } from '../../../core/model/spec/wasm.ts';
import { LEFTOVER_WAIT_MS, removeFolder } from '../../../io/remove-folder.ts';
import type { Clock } from '../../../ports/clock.ts';
import type {
  FoundInstance,
  LogQuery,
  Runtime,
  RuntimeExit,
  RuntimeListener,
  StartRequest,
} from '../../../ports/runtime.ts';
import { fileFailure } from '../../shared/linux/io-errors.ts';
import { LogChecks } from '../../shared/supervisor/logs/log-checks.ts';
import { readExitCode, writeExitCode } from '../exit-file.ts';
import type { NativeComponents, NativeInit } from '../supervisor.ts';
import { readWrittenFile } from '../written-files.ts';
import { wasmSpecOf } from './wasm.ts';
import { WasmPool } from './wasm-pool.ts';
import { WasmTask } from './wasm-task.ts';

export class WasmTasks implements Runtime {
  readonly name = 'wasm';
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #nodeUid: string;
  readonly #pool: WasmPool;
  readonly #queue = new KeyedQueue();
  readonly #tasks = new Map<string, WasmTask>();
  /** The running tasks, keyed by runner id. */
  readonly #running = new Map<string, WasmTask>();
  readonly #logChecks: LogChecks;
  #listener: RuntimeListener | null = null;
  #isClosed = false;

  constructor(components: NativeComponents, init: NativeInit) {
    this.#directory = join(init.directory, 'tasks');
    this.#nodeUid = init.nodeUid;
    this.#pool = new WasmPool(
      components,
      // Pass the tasks' directory as the volume directory, so that a runner can access task folders
      // in the same way that an instance accesses its volumes.
      { ...init, directory: join(init.directory, 'runners'), volumes: this.#directory },
      {
        finished: (runner, exitCode) => this.#finished(runner, exitCode),
        died: (runner, exit) => this.#died(runner, exit),
      },
    );
    this.#clock = components.clock;
    this.#logChecks = new LogChecks(components.clock, {
      logs: () => [...this.#running.values()].map(({ log }) => log),
      onChecked: () => {
        if (this.#running.size > 0 && !this.#isClosed) this.#logChecks.start();
      },
    });
  }

  detect() {
    return this.#pool.supervisor.detect();
  }

  async open(listener: RuntimeListener): Promise<void> {
    await this.#pool.open();
    const runners = await this.#pool.supervisor.list();
    try {
      mkdirSync(this.#directory, { recursive: true, mode: 0o750 });
      const unfinished = readdirSync(this.#directory).filter((id) => !this.#recover(id, runners));
      this.#listener = listener;
      // If a removal fails, the next start tries again.
      for (const id of unfinished)
        this.#queue.run(id, () => removeFolder(join(this.#directory, id))).catch(() => undefined);
      await waitAtMost(this.#clock, LEFTOVER_WAIT_MS, this.#queue.settled());
    } catch (error) {
      throw fileFailure(error, this.#directory);
    }
    for (const { id } of runners) if (!this.#running.has(id)) await this.#pool.end(id);
    if (this.#running.size > 0) this.#logChecks.start();
  }

  async list(): Promise<readonly FoundInstance[]> {
    return [...this.#tasks.values()].map((task) => task.describe());
  }

  start(request: StartRequest): Promise<never[]> {
    const { id } = request.assignment;
    return this.#queue.run(id, async () => {
      const known = this.#tasks.get(id);
      if (known?.runner) return [];
      const task = known ?? new WasmTask(this.#directory, id);
      try {
        await this.#start(task, request);
      } catch (error) {
        if (!known) await task.removeFiles();
        throw fileFailure(error, `cannot start ${id}`);
      }
      return [];
    });
  }

  async writablePlaces(id: string) {
    const path = this.#tasks.get(id)?.folders.work;
    return path === undefined ? [] : [{ path }];
  }

  stop(id: string): Promise<void> {
    return this.#queue.run(id, () => this.#kill(id));
  }

  remove(id: string): Promise<void> {
    return this.#queue.run(id, async () => {
      const task = this.#tasks.get(id);
      if (!task) return;
      await this.#kill(id);
      await task.removeFiles().catch((error: unknown) => {
        throw fileFailure(error, task.folders.own);
      });
      this.#tasks.delete(id);
    });
  }

  async *logs(id: string, query: LogQuery): AsyncGenerator<Uint8Array> {
    const task = this.#tasks.get(id);
    if (!task) throw new CodedError('not_found', `instance ${id}`);
    yield* task.log.read(task.runner === null ? { ...query, previous: false } : query);
  }

  readFile(id: string, path: string): AsyncIterable<Uint8Array> {
    return readWrittenFile(this.#tasks.get(id), path);
  }

  async measure(id: string) {
    const runner = this.#tasks.get(id)?.runner;
    return runner ? this.#pool.supervisor.measure(runner) : null;
  }

  /** A module has no ports. */
  async closedPorts(): Promise<never[]> {
    return [];
  }

  async listeningProcess(): Promise<null> {
    return null;
  }

  changeFiles(): Promise<never> {
    return Promise.reject(
      new CodedError('conflict', 'the files of a running task cannot be changed'),
    );
  }

  execute(): Promise<never> {
    return Promise.reject(
      new CodedError('conflict', 'commands cannot be run inside a WebAssembly task'),
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#logChecks.close();
    await this.#pool.close();
    await this.#queue.settled();
    for (const { log } of this.#tasks.values()) log.close();
  }

  async #start(task: WasmTask, request: StartRequest): Promise<void> {
    if (this.#isClosed) throw new CodedError('unavailable', 'the runtime is closed');
    const spec = wasmSpecOf(request.assignment.spec);
    const module = artifactOfModule(spec.module, request.artifacts ?? []);
    if (!module)
      throw new CodedError(
        'command_not_found',
        `the module ${spec.module} is not in the task's artifacts`,
      );
    // Leave the module out of the task's artifacts, because only the runner reads that file.
    const artifacts = request.artifacts?.filter(
      ({ path }) => normalize(path) !== normalize(spec.module),
    );
    const runner = await this.#pool.take(task.id, spec, module);
    try {
      runner.send(await task.prepare({ ...request, artifacts }, runner, this.#nodeUid));
    } catch (error) {
      this.#pool.release(runner.id);
      throw error;
    }
    // Start over if the runner was killed while idle, for example for lack of memory. It has not
    // begun the task.
    if (!this.#pool.has(runner.id)) return this.#start(task, request);
    task.runner = runner.id;
    task.exitCode = null;
    this.#tasks.set(task.id, task);
    this.#running.set(runner.id, task);
    this.#logChecks.start();
  }

  async #kill(id: string): Promise<void> {
    const task = this.#tasks.get(id);
    if (!task?.runner) return;
    this.#running.delete(task.runner);
    await this.#pool.end(task.runner);
    task.end(null);
    await task.log.check().catch(() => undefined);
  }

  #finished(runner: string, exitCode: number): void {
    if (this.#end(runner, exitWith(exitCode))) this.#pool.release(runner);
  }

  #died(runner: string, exit: RuntimeExit): void {
    const task = this.#running.get(runner);
    if (task) this.#end(runner, exitAfterRunner(task, exit));
  }

  /**
   * Finishes the runner's current task and reports its exit. Returns false if the runner has no
   * task.
   */
  #end(runner: string, exit: RuntimeExit): boolean {
    const task = this.#running.get(runner);
    if (!task) return false;
    this.#running.delete(runner);
    task.end(exit.exitCode);
    this.#listener?.exited(task.id, exit);
    if (task.log.isOverLimit) task.log.check().catch(() => undefined);
    return true;
  }

  /**
   * Restores a task from its record after a restart. Returns false if the task never reached a
   * runner.
   */
  #recover(id: string, runners: readonly FoundInstance[]): boolean {
    const task = new WasmTask(this.#directory, id);
    const recorded = task.readRecord();
    if (recorded === null) return false;
    this.#tasks.set(id, task);
    const runner = runners.find((found) => found.id === recorded);
    if (runner?.running && readExitCode(task.folders) === null) {
      task.runner = runner.id;
      this.#running.set(runner.id, task);
    } else
      task.end(exitAfterRunner(task, { exitCode: runner?.exitCode ?? null, reason: '' }).exitCode);
    return true;
  }
}

function exitWith(exitCode: number): RuntimeExit {
  return { exitCode, reason: `exited with code ${exitCode}` };
}

/** Determines how a task ended, given that its runner exited with `exit`. */
function exitAfterRunner({ folders }: WasmTask, exit: RuntimeExit): RuntimeExit {
  const written = readExitCode(folders);
  if (written !== null) return exitWith(written);
  // Exit code 0 means that the runner lost its connection before the task arrived.
  if (!exit.exitCode) return { exitCode: null, reason: 'its process exited without a result' };
  writeExitCode(folders, exit.exitCode);
  return exit;
}

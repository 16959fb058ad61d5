import { join } from 'node:path';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Endpoint } from '../../../core/model/messages/messages.ts';
import type { FoundInstance, LogQuery, RuntimeExit } from '../../../ports/runtime.ts';
import { bootId } from '../linux/proc.ts';
import { LogFile } from './logs/log-file.ts';
import { writeRecord } from './record.ts';
import type { InstanceRun } from './run.ts';

/** An instance of a supervisor, running or not, with its folders and its record on disk. */
export class NativeInstance {
  readonly id: string;
  readonly folders: InstanceFolders;
  readonly log: LogFile;
  endpoints: readonly Endpoint[] = [];
  exitCode: number | null = null;
  /**
   * The note from `StartRequest`. It is set only for a program that runs to completion, whose exit
   * code is then written to a file.
   */
  note: string | undefined;
  /** null when no process of the instance is left. */
  run: InstanceRun | null = null;

  /**
   * `directory` is the runtime's directory, in which the instance gets a folder named after its id.
   */
  constructor(directory: string, id: string) {
    const own = join(directory, id);
    this.id = id;
    this.folders = { own, work: join(own, 'work') };
    this.log = new LogFile(own, limits.instanceLogBytes);
  }

  describe(): FoundInstance {
    const { id, run, exitCode, endpoints, note } = this;
    const found = { id, running: run !== null && run.exit === null, endpoints };
    const exit = { exitCode: run?.exit ? run.exit.exitCode : exitCode };
    return note === undefined ? { ...found, ...exit } : { ...found, ...exit, note };
  }

  readLogs(query: LogQuery): AsyncGenerator<Uint8Array> {
    // If the instance is not running, all of its output is from previous runs, so `previous` needs
    // no filtering.
    return this.log.read(this.run === null ? { ...query, previous: false } : query);
  }

  recordStart(run: InstanceRun, endpoints: readonly Endpoint[]): void {
    this.#record(run, endpoints, null);
    this.run = run;
    this.endpoints = endpoints;
    this.exitCode = null;
  }

  recordExit(run: InstanceRun, exit: RuntimeExit): void {
    try {
      this.#record(run, this.endpoints, exit);
    } catch {
      // The disk is full. The record still names the exited process, so after a restart only the
      // exit code is unknown.
    }
  }

  #record(run: InstanceRun, endpoints: readonly Endpoint[], exit: RuntimeExit | null): void {
    const { pid, startTicks, cgroups } = run;
    writeRecord(this.folders.own, {
      version: 1,
      pid,
      startTicks,
      bootId: bootId(),
      cgroups: [...cgroups],
      endpoints: [...endpoints],
      note: this.note,
      exit,
    });
  }
}

/** The folders of an instance, which are removed together with it. */
export interface InstanceFolders {
  readonly own: string;
  /** The default working directory. */
  readonly work: string;
}

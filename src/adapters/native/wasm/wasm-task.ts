/**
 * The files of one WebAssembly task. They are the same as for any native instance, except that the
 * record names a runner instead of a process. Nothing is synced, for the reasons in record.ts.
 */
import {
  chmodSync,
  chownSync,
  closeSync,
  mkdirSync,
  readFileSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { removeFolder } from '../../../io/remove-folder.ts';
import type { FoundInstance, StartRequest } from '../../../ports/runtime.ts';
import type { InstanceFolders } from '../../shared/supervisor/instance.ts';
import { LOG_FILE, LogFile } from '../../shared/supervisor/logs/log-file.ts';
import { instanceEnvironment } from '../environment.ts';
import { createExitFile, EXIT_FILE } from '../exit-file.ts';
import { provideArtifacts } from '../instance-artifacts.ts';
import { writeInstanceFiles } from '../instance-files.ts';
import { shareOutput } from '../instance-starter.ts';
import type { RunAs } from '../launcher.ts';
import { changeOwner, openFolderTo } from '../linux/isolation.ts';
import { wasmSpecOf } from './wasm.ts';
import type { WasmJob } from './wasm-host.ts';
import type { WasmRunner } from './wasm-runner.ts';

const RECORD = 'task.json';
const recordSchema = z.object({ runner: z.string(), note: z.optional(z.string()) });

export class WasmTask {
  readonly id: string;
  readonly folders: InstanceFolders;
  readonly log: LogFile;
  /** Null once the task has finished. */
  runner: string | null = null;
  exitCode: number | null = null;
  #note: string | undefined;

  constructor(directory: string, id: string) {
    const own = join(directory, id);
    this.id = id;
    this.folders = { own, work: join(own, 'work') };
    this.log = new LogFile(own, limits.instanceLogBytes);
  }

  describe(): FoundInstance {
    const found = { id: this.id, running: this.runner !== null, exitCode: this.exitCode };
    return { ...found, endpoints: [], ...(this.#note !== undefined && { note: this.#note }) };
  }

  /** Returns the runner that received the task, or null if the task's start never finished. */
  readRecord(): string | null {
    try {
      const text = readFileSync(join(this.folders.own, RECORD), 'utf8');
      const { note, runner } = recordSchema.parse(parseJson(text));
      this.#note = note;
      return runner;
    } catch {
      return null;
    }
  }

  /** Creates the task's folders, files and record, and returns the job to send to the runner. */
  async prepare(request: StartRequest, runner: WasmRunner, nodeUid: string): Promise<WasmJob> {
    const { artifacts = [], assignment, note, secrets } = request;
    const { args, files, module } = wasmSpecOf(assignment.spec);
    const { folders, log } = this;
    const { user, volumePath } = runner.runAs;
    const own = volumePath(folders.own);
    const seen = { own, work: `${own}/work` };
    const runAs: RunAs = { ...runner.runAs, folders: seen };
    // Synchronous, so that the usual case does not leave the runner idle for a turn of the event
    // loop.
    const isNew = mkdirSync(folders.own, { recursive: true, mode: 0o700 }) !== undefined;
    mkdirSync(folders.work, { recursive: true, mode: 0o700 });
    if (!isNew) await changeOwner(folders.work, user);
    else if (user) chownSync(folders.work, user.uid, user.gid);
    writeInstanceFiles(folders.work, files, user, secrets);
    if (artifacts.length > 0) await provideArtifacts(artifacts, folders, runAs);
    await log.beginRun();
    const output = log.openForAppend();
    try {
      if (user) shareOutput(output, user.gid);
    } finally {
      closeSync(output);
    }
    const exitFile = createExitFile(folders, runAs);
    this.#note = note;
    const record = JSON.stringify({ runner: runner.id, note });
    writeFileSync(join(folders.own, RECORD), record, { mode: 0o600 });
    if (user) openFolderTo(folders.own, user);
    return {
      args: [module, ...args],
      env: instanceEnvironment(request, nodeUid, runAs),
      folder: seen.work,
      outputFile: `${own}/${LOG_FILE}`,
      exitFile,
    };
  }

  async removeFiles(): Promise<void> {
    const { own, work } = this.folders;
    this.log.close();
    try {
      // Delete the known files by name. Most tasks leave nothing else, and scanning their folders
      // would take longer than running them.
      for (const name of [RECORD, EXIT_FILE, LOG_FILE]) unlinkSync(`${own}/${name}`);
      // Remove the folders asynchronously, because freeing their blocks may wait for the disk.
      await rmdir(work);
      await rmdir(own);
    } catch {
      await removeFolder(own);
    }
  }

  /**
   * Marks the task as finished and revokes the runner's access to its files, because later tasks on
   * that runner have the same user id.
   */
  end(exitCode: number | null): void {
    this.runner = null;
    this.exitCode = exitCode;
    try {
      chmodSync(this.folders.own, 0o700);
    } catch {
      // The folder is gone, or the disk has failed.
    }
  }
}

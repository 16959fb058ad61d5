/**
 * The record of an instance, `<directory>/instance.json`, which identifies the instance's process
 * so that tendril can find it after a restart.
 *
 * The file is renamed into place but not synced, which keeps starts fast and reduces wear on flash
 * cards. The page cache preserves the record if tendril crashes, and a power cut kills the process
 * as well, which makes the record worthless anyway.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { extensible } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { endpointSchema } from '../../../core/model/messages/messages.ts';
import { replaceOrOverwriteSync } from '../../../io/replace-file.ts';
import { ioErrorCode } from '../linux/io-errors.ts';
import { createHome, memoryFolders, removeFolders } from '../linux/memory-folders.ts';

const recordSchema = z.object({
  version: z.literal(1),
  pid: z.int(),
  startTicks: z.int(),
  bootId: z.string(),
  /** The directories of the instance's control groups; empty if it has none. */
  cgroups: z.array(z.string()),
  endpoints: z.array(endpointSchema),
  /** The note that the instance was started with (see `StartRequest.note`). */
  note: z.optional(z.string()),
  /** Null while the instance is running, as far as tendril knows. */
  exit: z.nullable(z.object({ exitCode: z.nullable(z.int()), reason: z.string() })),
});
export type RunRecord = z.output<typeof recordSchema>;

const FILE = 'instance.json';

export function writeRecord(directory: string, record: RunRecord): void {
  replaceOrOverwriteSync(join(directory, FILE), JSON.stringify(record));
}

/** Copies of the records in memory, so that a read error of the disk kills no instance. */
export class RecordCopies {
  readonly #owner: string;

  constructor(owner: string) {
    this.#owner = owner;
  }

  add(id: string, directory: string): void {
    try {
      copyFileSync(join(directory, FILE), join(this.#createHome(), id));
    } catch {
      // The copy is needed only if the original becomes unreadable.
    }
  }

  read(id: string): ReturnType<typeof readRecord> {
    try {
      return readRecord(this.#createHome(), id);
    } catch (error) {
      if (error instanceof CodedError) return 'none'; // the machine has no tmpfs
      throw error;
    }
  }

  remove(id: string): void {
    removeFolders(memoryFolders('records'), this.#owner, (name) => name === id);
  }

  #createHome(): string {
    return createHome(memoryFolders('records'), this.#owner);
  }
}

/** Returns `none` if the record was never written, and `torn` if its content is invalid. */
export function readRecord(
  directory: string,
  file = FILE,
): RunRecord | 'none' | 'torn' | 'unreadable' {
  let text: string;
  try {
    text = readFileSync(join(directory, file), 'utf8');
  } catch (error) {
    // A shortage passes, and must not make a running instance look like a stray one.
    if (['EMFILE', 'ENFILE', 'ENOMEM'].includes(ioErrorCode(error))) throw error;
    return ioErrorCode(error) === 'ENOENT' ? 'none' : 'unreadable';
  }
  try {
    return extensible(recordSchema).parse(JSON.parse(text));
  } catch {
    return 'torn';
  }
}

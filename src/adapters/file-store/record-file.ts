/**
 * Persists an orchestrator's latest events or spans across restarts, one line of JSON each. Only a
 * new record causes a write. Appends are not synced, so they survive a crash of the program, but a
 * power cut may lose the newest ones.
 */
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as z from 'zod/mini';
import { SerialQueue } from '../../async/serial-queue.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { tolerant } from '../../core/model/compatibility.ts';
import { readWhole, writeWhole } from './files.ts';

export interface RecordFileInit<T> {
  readonly directory: string;
  readonly name: string;
  readonly schema: z.ZodMiniType<T>;
  /** Above this number of lines, the file is replaced with the records that are still retained. */
  readonly maxLines: number;
}

export class RecordFile<T> {
  readonly #init: RecordFileInit<T>;
  /** Returns all records that the orchestrator still retains, oldest first. */
  readonly #present: () => readonly T[];
  readonly #queue = new SerialQueue();
  #unwritten: T[] = [];
  #lines = 0;
  /**
   * Set if the file may end in the middle of a line or lack records. The next write replaces the
   * file.
   */
  #isDamaged = false;

  constructor(init: RecordFileInit<T>, present: () => readonly T[]) {
    this.#init = init;
    this.#present = present;
  }

  /**
   * Reads the stored records, oldest first. Skips damaged lines, because an orchestrator can start
   * without its records.
   */
  async read(): Promise<readonly T[]> {
    const { directory, name, schema } = this.#init;
    const content = await readWhole(join(directory, name), limits.documentBytes).catch(() => {
      this.#isDamaged = true;
      return null;
    });
    const lines = new TextDecoder().decode(content ?? undefined).split('\n');
    if (lines.pop() !== '') this.#isDamaged = true;
    this.#lines = lines.length;
    const reader = tolerant(schema);
    return lines.flatMap((line) => reader.safeParse(parseJson(line)).data ?? []);
  }

  /**
   * Appends a record to the file. Records that arrive during a write are batched into the next one.
   */
  add(record: T): void {
    if (this.#unwritten.push(record) === 1) void this.#queue.run(() => this.#write());
  }

  /** Resolves when all added records are written. */
  flush(): Promise<void> {
    return this.#queue.run(async () => undefined);
  }

  async #write(): Promise<void> {
    const { directory, maxLines, name } = this.#init;
    const added = this.#unwritten;
    this.#unwritten = [];
    this.#lines += added.length;
    try {
      if (this.#isDamaged || this.#lines > maxLines) {
        const records = this.#present();
        this.#lines = records.length;
        await writeWhole(directory, name, formatLines(records));
      } else await appendFile(join(directory, name), formatLines(added), { mode: 0o600 });
      this.#isDamaged = false;
    } catch {
      // Probably the disk is full. The records are still in memory.
      this.#isDamaged = true;
    }
  }
}

function formatLines(records: readonly unknown[]): Uint8Array {
  return Buffer.from(records.map((record) => `${JSON.stringify(record)}\n`).join(''));
}

/**
 * Keeps the notes on starts in one small file, which is overwritten in place. That takes about ten
 * microseconds, and the kernel flushes it to disk later. The write is synchronous, so that it
 * completes before the start that it describes.
 */
import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs';
import * as z from 'zod/mini';
import type { NotedStarts, StartNotes } from '../../ports/start-notes.ts';

const notesSchema = z.object({
  life: z.string(),
  starts: z.record(z.string(), z.int().check(z.minimum(1))),
  unready: z.array(z.string()),
});

export class FileStartNotes implements StartNotes {
  readonly #path: string;
  readonly #writer: string;

  /**
   * `software` is tendril's version. Crashes under another version or in another boot do not count,
   * because the start may succeed now.
   */
  constructor(path: string, software: string) {
    this.#path = path;
    this.#writer = `${software} ${bootId()}`;
  }

  read(): NotedStarts {
    try {
      // Anything after the first line is left over from earlier, longer notes.
      const [line = ''] = readFileSync(this.#path, 'utf8').split('\n', 1);
      const { life, starts, unready } = notesSchema.parse(JSON.parse(line));
      const crashes = new Map(life === this.#writer ? Object.entries(starts) : []);
      return { crashes, unready: new Set(unready) };
    } catch {
      return { crashes: new Map(), unready: new Set() };
    }
  }

  write({ crashes, unready }: NotedStarts): void {
    const notes = {
      life: this.#writer,
      starts: Object.fromEntries(crashes),
      unready: [...unready],
    };
    try {
      // Do not truncate, because file systems flush a file early when all of its content is
      // replaced.
      const file = openSync(
        this.#path,
        constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW,
        0o600,
      );
      try {
        writeSync(file, `${JSON.stringify(notes)}\n`, 0);
      } finally {
        closeSync(file);
      }
    } catch {
      // Probably the disk is full. The notes only help after a crash.
    }
  }
}

function bootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    return '';
  }
}

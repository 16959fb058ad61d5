/**
 * Keeps the notes on starts in one small file, which is overwritten in place. That takes about ten
 * microseconds, and the kernel writes it to the disk later. The write is synchronous, so that it
 * ends before the start that it describes.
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
   * `software` is its version. Crashes of another version or another boot do not count: the start
   * may succeed now.
   */
  constructor(path: string, software: string) {
    this.#path = path;
    this.#writer = `${software} ${bootId()}`;
  }

  read(): NotedStarts {
    try {
      // The rest after the first line belongs to earlier, longer notes.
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
      // Not truncated: file systems write a file to the disk early if all of its content is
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

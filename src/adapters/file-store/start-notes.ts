/**
 * Records which instances are starting, so that after a crash tendril can find the start that may
 * have caused it. The record is one small file that is overwritten in place, which takes about ten
 * microseconds; the kernel flushes it to disk later. The write is synchronous, so that it completes
 * before the start that it describes.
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
   * `software` is tendril's version. Crashes recorded by another version or before a reboot are
   * ignored, because the start may succeed now.
   */
  constructor(path: string, software: string) {
    this.#path = path;
    this.#writer = `${software} ${bootId()}`;
  }

  read(): NotedStarts {
    try {
      // Read only the first line. The file is never truncated, so the rest is left over from
      // earlier, longer writes.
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
      // The disk is probably full. Ignore the error, because this file is only needed after a
      // crash.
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

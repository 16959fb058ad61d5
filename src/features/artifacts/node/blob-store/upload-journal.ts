/** The hashes of recent uploads, as the lines of a file. */
import { appendFileSync, readFileSync } from 'node:fs';
import { HASH_PATTERN } from '../../../../core/model/spec/artifact.ts';
import { replaceFileSync } from '../../../../io/replace-file.ts';
import type { UploadJournal } from '../recent-uploads.ts';

/** The file is rewritten once this many of its lines have expired. */
const EXPIRED_LINES = 1_000;

export class FileUploadJournal implements UploadJournal {
  readonly #path: string;
  #lines = 0;

  constructor(path: string) {
    this.#path = path;
  }

  read(): readonly string[] {
    try {
      const lines = readFileSync(this.#path, 'utf8').split('\n');
      this.#lines = lines.length;
      return lines.filter((line) => HASH_PATTERN.test(line));
    } catch {
      return [];
    }
  }

  add(hash: string, current: ReadonlyMap<string, unknown>): void {
    try {
      if (this.#lines < current.size + EXPIRED_LINES) {
        appendFileSync(this.#path, `\n${hash}`, { mode: 0o600 });
        this.#lines += 1;
      } else {
        replaceFileSync(this.#path, [...current.keys()].join('\n'));
        this.#lines = current.size;
      }
    } catch {
      // The list in memory protects the upload until the next restart.
    }
  }
}

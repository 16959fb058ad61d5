/**
 * A file that is read again when it changes. While it is missing or broken, the last valid contents
 * apply.
 */
import { readFileSync, statSync } from 'node:fs';
import { type Result, refused } from '../../core/base/result.ts';
import type { Logger } from '../../ports/logger.ts';

export interface ChangingFileInit<T> {
  readonly path: string;
  /** The content that applies until the file is valid for the first time. */
  readonly initial: T;
  readonly parse: (text: string) => Result<T, string>;
}

export class ChangingFile<T> {
  readonly #init: ChangingFileInit<T>;
  readonly #logger: Logger;
  #version = '';
  #latest: T;

  constructor(logger: Logger, init: ChangingFileInit<T>) {
    this.#logger = logger;
    this.#init = init;
    this.#latest = init.initial;
  }

  read(): T {
    const { path } = this.#init;
    const version = versionOf(path);
    if (version === this.#version) return this.#latest;
    this.#version = version;
    const found = this.#parse();
    if (found.ok) this.#latest = found.value;
    else
      this.#logger.warn(
        { file: path, problem: found.error },
        'cannot use the file; keeping its last valid value',
      );
    return this.#latest;
  }

  #parse(): Result<T, string> {
    try {
      return this.#init.parse(readFileSync(this.#init.path, 'utf8'));
    } catch (error) {
      return refused((error as Error).message);
    }
  }
}

/** Returns a string that changes whenever the file does. */
function versionOf(path: string): string {
  try {
    const { ino, mtimeMs, size } = statSync(path);
    return `${ino} ${mtimeMs} ${size}`;
  } catch {
    return 'missing';
  }
}

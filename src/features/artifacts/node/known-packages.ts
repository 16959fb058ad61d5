/**
 * The upgrade packages that this machine has downloaded or passed on, which are the bases for the
 * next ones. They are listed in a file, because no spec names them and an upgrade restarts Tendril.
 */
import { readFileSync } from 'node:fs';
import { HASH_PATTERN } from '../../../core/model/spec/artifact.ts';
import { replaceFileSync } from '../../../io/replace-file.ts';
import { artifactLimits } from '../core/limits.ts';

export class KnownPackages {
  readonly #path: string;
  #hashes: readonly string[] | null = null;

  constructor(path: string) {
    this.#path = path;
  }

  /** The latest first. */
  get hashes(): readonly string[] {
    try {
      this.#hashes ??= readFileSync(this.#path, 'utf8')
        .split('\n')
        .filter((line) => HASH_PATTERN.test(line));
    } catch {
      this.#hashes = [];
    }
    return this.#hashes;
  }

  add(hash: string): void {
    if (this.hashes.includes(hash)) return;
    this.#hashes = [hash, ...this.hashes].slice(0, artifactLimits.knownPackages);
    try {
      replaceFileSync(this.#path, this.#hashes.join('\n'));
    } catch {
      // Without the list, the next upgrade only downloads more.
    }
  }
}

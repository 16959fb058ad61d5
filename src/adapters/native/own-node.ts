/**
 * Makes tendril's own Node executable available to instances. A version manager installs Node below
 * /root, where no other user can reach it, in which case instances get a copy in their runtime's
 * directory.
 */
import { constants } from 'node:fs';
import { chmod, copyFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceWith } from '../../io/replace-file.ts';
import { fileFailure } from './io-errors.ts';
import type { RunAs } from './launcher.ts';
import { findExecutable } from './linux/executable.ts';

/**
 * The file name of the copy of Node. The leading dot keeps it from colliding with an instance id.
 */
const COPY = '.node';

export class OwnNode {
  readonly #executable: string;
  #copying: Promise<void> | null = null;

  constructor(executable = process.execPath) {
    this.#executable = executable;
  }

  /** A path at which the instance's user can execute Node. */
  async pathFor(runAs: RunAs): Promise<string> {
    try {
      return findExecutable(this.#executable, '', '/', runAs);
    } catch {
      const copy = join(dirname(runAs.folders.own), COPY);
      this.#copying ??= this.#copyTo(runAs.hostPath(copy));
      await this.#copying;
      return copy;
    }
  }

  /** Replaces the copy from an earlier run of tendril, which instances may still be executing. */
  async #copyTo(file: string): Promise<void> {
    try {
      await replaceWith(file, async (draft) => {
        // This link works even if Node was uninstalled after tendril started.
        await copyFile('/proc/self/exe', draft, constants.COPYFILE_FICLONE);
        await chmod(draft, 0o755);
      });
    } catch (error) {
      this.#copying = null;
      throw fileFailure(error, file);
    }
  }
}

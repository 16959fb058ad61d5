/**
 * The Node that runs tendril, for instances. A version manager installs it below /root, where no
 * other user can reach it. Then the instances get a copy in the directory of their runtime.
 */
import { constants } from 'node:fs';
import { chmod, copyFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceWith } from '../../io/replace-file.ts';
import { fileFailure } from './io-errors.ts';
import type { RunAs } from './launcher.ts';
import { findExecutable } from './linux/executable.ts';

/** No instance has this id. */
const COPY = '.node';

export class OwnNode {
  readonly #executable: string;
  #copying: Promise<void> | null = null;

  constructor(executable = process.execPath) {
    this.#executable = executable;
  }

  /** A path at which the user of the instance can execute it. */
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

  /** Replaces the copy of an earlier run of tendril, which instances may still execute. */
  async #copyTo(file: string): Promise<void> {
    try {
      await replaceWith(file, async (draft) => {
        // This link also leads to a program that was uninstalled after its start.
        await copyFile('/proc/self/exe', draft, constants.COPYFILE_FICLONE);
        await chmod(draft, 0o755);
      });
    } catch (error) {
      this.#copying = null;
      throw fileFailure(error, file);
    }
  }
}

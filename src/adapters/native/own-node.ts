/**
 * Makes tendril's own Node executable available to instances. A version manager installs Node below
 * /root, and an upgrade in the data directory. No other user can reach it there, in which case
 * instances get a copy in their runtime's directory.
 */
import { constants } from 'node:fs';
import { chmod, copyFile, mkdir, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceWith } from '../../io/replace-file.ts';
import { fileFailure } from '../shared/linux/io-errors.ts';
import type { RunAs } from './launcher.ts';
import { findExecutable } from './linux/executable.ts';

/** The folder of the copy. The leading dot keeps it from colliding with an instance id. */
const COPY = '.nodejs';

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
      return join(copy, 'bin/node');
    }
  }

  /** Replaces the copy from an earlier run of tendril, which instances may still be executing. */
  async #copyTo(folder: string): Promise<void> {
    const copy = (source: string, path: string) =>
      replaceWith(join(folder, path), async (draft) => {
        await copyFile(source, draft, constants.COPYFILE_FICLONE);
        await chmod(draft, 0o755);
      });
    try {
      for (const path of [folder, join(folder, 'bin'), join(folder, 'lib')]) {
        await mkdir(path, { recursive: true });
        await chmod(path, 0o755);
      }
      // This link works even if Node was uninstalled after tendril started.
      await copy('/proc/self/exe', 'bin/node');
      // A shared build finds its libraries by this relative path.
      const libraries = join(this.#executable, '../../lib');
      const names = await readdir(libraries).catch(() => []);
      if (names.some((name) => name.startsWith('libnode.so')))
        for (const name of names.filter((one) => /\.so\.\d+$/.test(one)))
          await copy(join(libraries, name), `lib/${name}`);
    } catch (error) {
      this.#copying = null;
      throw fileFailure(error, folder);
    }
  }
}

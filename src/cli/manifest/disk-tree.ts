/** A folder on this machine, as a `FileTree`. */
import { lstatSync, opendirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, relative } from 'node:path';
import type { FileTree, PathFacts } from '../../core/model/file-tree.ts';
import { hasLocalSyntax, toLinuxMode, toSlashes } from '../../io/local-paths.ts';

export class DiskTree implements FileTree {
  readonly #root: string;
  /** The absolute paths of the files whose contents were read. */
  readonly readPaths = new Set<string>();

  constructor(root: string) {
    this.#root = attempt(() => realpathSync(root)) ?? root;
  }

  factsOf(path: string): PathFacts | null {
    if (hasLocalSyntax(path)) return null;
    const absolute = join(this.#root, path);
    const found = attempt(() => lstatSync(absolute, { throwIfNoEntry: false }));
    if (!found) return null;
    if (found.isFile()) return { type: 'file', mode: toLinuxMode(found.mode), bytes: found.size };
    // A folder that this user cannot list, such as that of a database, counts as having files.
    if (found.isDirectory())
      return { type: 'folder', isEmpty: attempt(() => isEmpty(absolute)) ?? false };
    if (!found.isSymbolicLink()) return { type: 'other' };
    const target = readlinkSync(absolute);
    return {
      type: 'link',
      target: toSlashes(isAbsolute(target) ? relative(dirname(absolute), target) : target),
    };
  }

  readText(path: string): string | null {
    const absolute = join(this.#root, path);
    this.readPaths.add(absolute);
    const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
    return attempt(() => decoder.decode(readFileSync(absolute)));
  }
}

function isEmpty(path: string): boolean {
  const folder = opendirSync(path);
  try {
    return folder.readSync() === null;
  } finally {
    folder.closeSync();
  }
}

function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}

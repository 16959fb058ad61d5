/** A folder on this machine, as a `FileTree`. */
import { lstatSync, opendirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { type FileTree, isOutside, type PathFacts } from '../../core/model/file-tree.ts';
import { hasLocalSyntax, toLinuxMode, toSlashes } from '../../io/local-paths.ts';

export class DiskTree implements FileTree {
  readonly #root: string;
  readonly #isExport: boolean;
  /** The absolute paths of the files whose contents were read. */
  readonly readPaths = new Set<string>();

  /** `isExport` marks a temporary copy, whose owners and surroundings mean nothing. */
  constructor(root: string, isExport = false) {
    this.#isExport = isExport;
    this.#root = attempt(() => realpathSync(root)) ?? root;
  }

  factsOf(path: string): PathFacts | null {
    if (hasLocalSyntax(path)) return null;
    const absolute = join(this.#root, path);
    if (isOutside(path)) return !this.#isExport && isVacant(absolute) ? null : { type: 'other' };
    const found = attempt(() => lstatSync(absolute, { throwIfNoEntry: false }));
    if (!found) return null;
    // On other systems, Docker Desktop does not show a container the real owner.
    const { gid, mode, size, uid } = found;
    const owner = process.platform === 'linux' && !this.#isExport && { uid, gid };
    if (found.isFile()) return { type: 'file', mode: toLinuxMode(mode), bytes: size, ...owner };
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

/** Whether the path is missing, or an empty folder such as `docker compose up` leaves behind. */
function isVacant(path: string): boolean {
  return attempt(() => !lstatSync(path, { throwIfNoEntry: false }) || isEmpty(path)) ?? false;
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

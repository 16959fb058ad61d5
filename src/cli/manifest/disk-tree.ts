/** A folder on this machine, as a `FileTree`. */
import { isUtf8 } from 'node:buffer';
import { lstatSync, opendirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, relative } from 'node:path';
import {
  type FileTree,
  INVALID_BYTE,
  isOutside,
  type PathFacts,
} from '../../core/model/file-tree.ts';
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

  readText(path: string, isLenient = false): string | null {
    const absolute = join(this.#root, path);
    this.readPaths.add(absolute);
    const bytes = attempt(() => readFileSync(absolute));
    return bytes && (isLenient || isUtf8(bytes)) ? decodeLeniently(bytes) : null;
  }
}

/** What could be one character of several bytes, or else one byte above ASCII. */
const SEQUENCE =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;

/** Decodes UTF-8, with an `INVALID_BYTE` for each byte that is not part of a character. */
export function decodeLeniently(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  return bytes.toString('latin1').replace(SEQUENCE, (sequence) => {
    const own = Buffer.from(sequence, 'latin1');
    return isUtf8(own) ? own.toString() : INVALID_BYTE.repeat(own.length);
  });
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

/**
 * Checks the permissions of a container's non-root user, as in path_resolution(7), before
 * root copies a file. A symbolic link in the path is refused, because it could point anywhere.
 */

import { accessSync, lstatSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import { readField } from '../../../formats/proc-fields.ts';
import { segmentsOf, type TarEntry, type TarHeader } from '../../../formats/tar.ts';

const [READ, WRITE, ENTER] = [4, 2, 1];

type Permissions = Pick<TarHeader, 'mode' | 'uid' | 'gid'>;

export class ContainerUser {
  readonly #root: string;
  readonly #uid: number;
  /** The first one is the primary group. */
  readonly #groups: readonly number[];

  private constructor(pid: number) {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const numbersOf = (name: string) => (readField(status, name)?.match(/\d+/g) ?? []).map(Number);
    this.#root = `/proc/${pid}/root`;
    this.#uid = numbersOf('Uid')[0] ?? -1;
    this.#groups = [...numbersOf('Gid'), ...numbersOf('Groups')];
    accessSync(`${this.#root}/`);
  }

  /**
   * Looks up the user of the container's main process. Throws `copy_failed` if the process cannot
   * be inspected, or if `pid` is null because the container is on another machine.
   */
  static of(pid: number | null): ContainerUser {
    if (pid === 0)
      throw new CodedError(
        'copy_failed',
        "the container is stopped and does not run as root, so this node cannot check its user's permissions; copy while it runs",
      );
    try {
      if (pid !== null) return new ContainerUser(pid);
    } catch {
      // Inspecting the process fails if tendril is not running as root.
    }
    throw new CodedError(
      'copy_failed',
      'the image lacks sh or tar, and this node cannot check the permissions of its user; add both to the image, or run tendril as root',
    );
  }

  /**
   * Passes through the entries of an archive taken from `folder`, and rejects at the first one that
   * this user may not read.
   */
  async *readable(folder: string, entries: AsyncIterable<TarEntry>): AsyncGenerator<TarEntry> {
    this.#checkFolder(folder, ENTER);
    for await (const entry of entries) {
      const wanted = entry.kind === 'folder' ? READ | ENTER : READ;
      this.#check(posix.join(folder, entry.path), entry, wanted);
      yield entry;
    }
  }

  /** Makes this user the owner of each entry. Rejects at the first forbidden entry. */
  async *writable(folder: string, entries: AsyncIterable<TarEntry>): AsyncGenerator<TarEntry> {
    const newFolders = new Set<string>();
    for await (const entry of entries) {
      const path = posix.resolve(folder, ...segmentsOf(entry.path));
      const parent = posix.dirname(path);
      if (entry.kind === 'hardlink') throw denied(path);
      if (entry.kind !== 'folder' && newFolders.has(path)) throw denied(path);
      if (!newFolders.has(parent)) {
        this.#checkFolder(parent, ENTER);
        const present = lstatSync(this.#root + path, { throwIfNoEntry: false });
        // Skip an existing folder, because the entry would change its owner and mode.
        if (entry.kind === 'folder' && present?.isDirectory()) continue;
        this.#checkFolder(parent, WRITE | ENTER);
        if (present && present.uid !== this.#uid) throw denied(path);
      }
      if (entry.kind === 'folder') newFolders.add(path);
      yield { ...entry, mode: entry.mode & 0o777, uid: this.#uid, gid: this.#groups[0] ?? 0 };
    }
  }

  #checkFolder(folder: string, wanted: number): void {
    if (folder !== '/') this.#checkFolder(posix.dirname(folder), ENTER);
    const found = lstatSync(this.#root + folder, { throwIfNoEntry: false });
    if (!found?.isDirectory())
      throw new CodedError(
        'copy_failed',
        `${folder} is not a folder; use a path without symbolic links`,
      );
    this.#check(folder, found, wanted);
  }

  #check(path: string, { mode, uid, gid }: Permissions, wanted: number): void {
    const shift = uid === this.#uid ? 6 : this.#groups.includes(gid) ? 3 : 0;
    if (((mode >> shift) & wanted) !== wanted) throw denied(path);
  }
}

function denied(path: string): CodedError {
  return new CodedError('copy_failed', `${path}: Permission denied`);
}

/**
 * Passes entries through, but rejects special files. Otherwise the engine would create device files
 * for a container that may not create them itself (it lacks `MKNOD`).
 */
export async function* refuseSpecialFiles(
  entries: AsyncIterable<TarEntry>,
): AsyncGenerator<TarEntry> {
  for await (const entry of entries) {
    if (entry.kind === 'other')
      throw new CodedError('copy_failed', `${entry.path} is not a file, a folder or a link`);
    yield entry;
  }
}

/**
 * Opens a container's files from the node, as the container sees them: its root file system and its
 * bind mounts. Node's errors are passed through.
 *
 *  - oci/paths-stay-inside: The kernel never follows a link of an image or a container for tendril.
 *    Each name is opened through its parent's descriptor, and links and `..` are resolved here, so
 *    a container that swaps folders meanwhile cannot lead a path outside either.
 */
import {
  chmodSync,
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  readSync,
} from 'node:fs';
import { posix } from 'node:path';
import { must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import { segmentsOf } from '../../formats/tar.ts';
import { systemCode } from '../../io/system-code.ts';
import type { BindMount } from '../shared/containers/container-mounts.ts';
import { O_PATH } from '../shared/containers/container-subpaths.ts';

/** Bounds the time and the descriptors that a loop of links or a very deep path can take. */
const MOST_STEPS = 512;

type RootMount = Pick<BindMount, 'ReadOnly' | 'Source' | 'Target'>;

/** The caller closes `fd`, which was opened with `O_PATH`. */
export interface OpenedPath {
  readonly fd: number;
  /** The path in the container, without links. */
  readonly path: string;
  readonly isReadOnly: boolean;
}

export class ContainerRoot {
  readonly #mounts = new Map<string, RootMount>();

  constructor(folder: string, mounts: readonly RootMount[] = [], isReadOnly = false) {
    this.#mounts.set('/', { Source: folder, Target: '/', ReadOnly: isReadOnly });
    for (const mount of sortMounts(mounts, ({ Target }) => Target)) this.add(mount);
  }

  /** Hides the earlier mounts below its target, as the kernel does. */
  add(mount: RootMount): void {
    const target = this.resolve(mount.Target);
    for (const path of this.#mounts.keys())
      if (path.startsWith(`${target}/`)) this.#mounts.delete(path);
    this.#mounts.set(target, mount);
  }

  isMountPoint(path: string): boolean {
    return this.#mounts.has(path);
  }

  /** Returns the path without links. Its end need not exist. */
  resolve(path: string): string {
    const { opened, missing } = this.#walk(path, 'follow');
    closeSync(opened.fd);
    return posix.join(opened.path, ...missing);
  }

  /** Returns null if the path does not exist. With `link`, a link at the end is not followed. */
  open(path: string, mode: 'follow' | 'link' = 'follow'): OpenedPath | null {
    const { opened, missing } = this.#walk(path, mode);
    if (missing.length === 0) return opened;
    closeSync(opened.fd);
    return null;
  }

  /** Creates a folder and its parents as needed, and opens it for changes. */
  openFolder(path: string): OpenedPath {
    const { opened, missing } = this.#walk(path, 'create');
    if (missing.length === 0 && !opened.isReadOnly && fstatSync(opened.fd).isDirectory())
      return opened;
    closeSync(opened.fd);
    throw new CodedError('runtime_failed', `${path} is not a writable folder in the container`);
  }

  /** Opens a regular file for reading. Returns null for anything else, such as a pipe. */
  openFile(path: string, mode: 'follow' | 'link'): number | null {
    const opened = this.open(path, mode);
    try {
      return opened && fstatSync(opened.fd).isFile() ? reopen(opened) : null;
    } finally {
      if (opened) closeSync(opened.fd);
    }
  }

  /** Reads the start of a regular file. */
  readText(path: string, mostBytes: number): string | null {
    const file = this.openFile(path, 'follow');
    if (file === null) return null;
    try {
      const bytes = Buffer.alloc(Math.min(mostBytes, fstatSync(file).size));
      return bytes.toString('utf8', 0, readSync(file, bytes));
    } finally {
      closeSync(file);
    }
  }

  /** Opens as much of the path as exists. */
  #walk(path: string, mode: 'follow' | 'link' | 'create') {
    const missing = [...segmentsOf(path)];
    const parents: OpenedPath[] = [];
    let opened = this.#openMount('/');
    const goUp = () => {
      const parent = parents.pop();
      if (parent) closeSync(opened.fd);
      opened = parent ?? opened;
    };
    try {
      for (let steps = 0; missing[0] !== undefined; steps += 1) {
        if (steps + missing.length > MOST_STEPS)
          throw new CodedError(
            'runtime_failed',
            `${path} has too many links or folders in the container`,
          );
        const name = missing[0];
        const next = name === '..' ? 'up' : this.#openEntry(opened, name, mode === 'create');
        if (next === null) break;
        missing.shift();
        if (next === 'up') goUp();
        else if (fstatSync(next.fd).isSymbolicLink() && (missing.length > 0 || mode !== 'link')) {
          closeSync(next.fd);
          const target = readlinkSync(hostPathOf(opened, name));
          missing.unshift(...segmentsOf(target));
          while (target.startsWith('/') && parents.length > 0) goUp();
        } else {
          parents.push(opened);
          opened = next;
        }
      }
      return { opened, missing };
    } catch (error) {
      closeSync(opened.fd);
      throw error;
    } finally {
      for (const { fd } of parents) closeSync(fd);
    }
  }

  #openMount(path: string): OpenedPath {
    const { ReadOnly, Source } = must(this.#mounts.get(path), `a mount at ${path}`);
    return { fd: openSync(Source, O_PATH), path, isReadOnly: ReadOnly };
  }

  #openEntry(parent: OpenedPath, name: string, creates: boolean): OpenedPath | null {
    const path = `${parent.path === '/' ? '' : parent.path}/${name}`;
    if (this.#mounts.has(path)) return this.#openMount(path);
    const { isReadOnly } = parent;
    const entry = hostPathOf(parent, name);
    try {
      return { fd: openSync(entry, O_PATH | constants.O_NOFOLLOW), path, isReadOnly };
    } catch (error) {
      if (!['ENOENT', 'ENOTDIR'].includes(systemCode(error))) throw error;
      if (!creates || isReadOnly || systemCode(error) === 'ENOTDIR') return null;
    }
    mkdirSync(entry);
    const made = {
      fd: openSync(entry, O_PATH | constants.O_NOFOLLOW | constants.O_DIRECTORY),
      path,
      isReadOnly,
    };
    chmodSync(hostPathOf(made), 0o755);
    return made;
  }
}

/** The path on the node of an opened file, or of an entry that the caller must not follow. */
export function hostPathOf({ fd }: OpenedPath, name?: string): string {
  return `/proc/self/fd/${fd}${name === undefined ? '' : `/${name}`}`;
}

/** Does not block, even if the container has a lease on the file (fcntl(2)). */
export function reopen(file: OpenedPath): number {
  return openSync(hostPathOf(file), constants.O_RDONLY | constants.O_NONBLOCK);
}

/** Puts outer mounts first, so that they hide no inner ones. */
export function sortMounts<Mount>(
  mounts: readonly Mount[],
  pathOf: (mount: Mount) => string,
): Mount[] {
  return mounts.toSorted((a, b) => segmentsOf(pathOf(a)).length - segmentsOf(pathOf(b)).length);
}

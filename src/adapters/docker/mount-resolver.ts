/**
 * Finds every path at which an engine might place a container's mounts. Engines differ in the order
 * of mounts, and Node cannot read which files an overlay hides, so each link in a layer or a volume
 * counts both as present and as hidden. Paths are latin1 strings inside, because a link's target
 * need not be valid UTF-8.
 */

import { readlink } from 'node:fs/promises';
import { posix } from 'node:path';
import { CodedError } from '../../core/model/errors.ts';
import { CGROUP_FOLDER, isInReservedTree, partsOf } from '../../core/model/spec/paths.ts';
import { systemCode } from '../../io/system-code.ts';
import { lookUpOnHost } from '../shared/containers/container-mounts.ts';

/** Bounds the time and the memory that loops of links and very deep paths can take. */
const MOST_STEPS = 100_000;
const BYTES_PER_STEP = 16;

export interface PlannedMount {
  readonly target: string;
  /** The path on the node. A tmpfs has none. */
  readonly source?: string;
  /** Whether the source may be on a network file system that hangs. */
  readonly isHostPath?: boolean;
}

interface NodeFolder {
  readonly path: string;
  readonly isHostPath?: boolean | undefined;
}

interface MountSearch {
  readonly mount: PlannedMount;
  readonly found: Set<string>;
  /** The paths that links have led to. A link and its hidden opposite form a loop. */
  readonly followed: Set<string>;
}

interface Position {
  readonly path: string;
  /** The folders on the node whose entries may appear at `path`. */
  readonly folders: readonly NodeFolder[];
  readonly parent?: Position;
}

export class MountResolver {
  readonly #root: Position;
  readonly #mountsAt = new Map<string, Set<PlannedMount>>();
  #steps = 0;

  /** `layers` are the folders of the container's root file system, in any order. */
  constructor(layers: readonly string[]) {
    this.#root = { path: '/', folders: layers.map((one) => ({ path: toLatin1(one) })) };
  }

  /** Yields each mount with each possible destination. Rejects if a lookup fails or never ends. */
  async *resolve(mounts: readonly PlannedMount[]): AsyncGenerator<[PlannedMount, string]> {
    // A mount brings links of its own, which can lead the other mounts to new destinations.
    for (let hasGrown = true; hasGrown;) {
      hasGrown = false;
      for (const mount of mounts) {
        const found = new Set<string>();
        const search = { mount, found, followed: new Set<string>() };
        await this.#walk(search, this.#root, partsOf(toLatin1(mount.target)));
        for (const path of found) {
          const known = this.#mountsAt.get(path) ?? new Set();
          if (known.has(mount)) continue;
          this.#mountsAt.set(path, known.add(mount));
          hasGrown = true;
          yield [mount, Buffer.from(path, 'latin1').toString()];
        }
      }
    }
  }

  async #walk(search: MountSearch, from: Position, names: readonly string[]): Promise<void> {
    const whole = [from.path, ...names].join('/');
    if (search.followed.has(whole)) return;
    search.followed.add(whole);
    this.#steps += whole.length / BYTES_PER_STEP;
    let at = from;
    for (const [index, name] of names.entries()) {
      this.#steps += 1 + at.folders.length;
      if (this.#steps > MOST_STEPS)
        throw new CodedError(
          'runtime_failed',
          `${search.mount.target} has too many links or folders in the container`,
        );
      if (name === '..') {
        at = at.parent ?? at;
        continue;
      }
      const { folders, targets } = await lookUp(at.folders, name);
      if (name === 'mtab') targets.add('/proc/mounts'); // Podman creates this link during the start
      for (const target of targets) {
        const rest = [...partsOf(target), ...names.slice(index + 1)];
        await this.#walk(search, target.startsWith('/') ? this.#root : at, rest);
      }
      const path = posix.join(at.path, name);
      for (const other of this.#mountsAt.get(path) ?? [])
        if (other !== search.mount && other.source)
          folders.push({ path: toLatin1(other.source), isHostPath: other.isHostPath });
      at = { path, folders, parent: at };
      // The kernel's own links, such as /proc/self/root, can lead anywhere.
      if (isInReservedTree(path) && !`${CGROUP_FOLDER}/`.startsWith(`${path}/`)) break;
    }
    search.found.add(at.path);
  }
}

/** Sorts the entries called `name` into links and everything else, without following a link. */
async function lookUp(parents: readonly NodeFolder[], name: string) {
  const [folders, targets] = [[] as NodeFolder[], new Set<string>()];
  for (const parent of parents) {
    const entry = { ...parent, path: `${parent.path}/${name}` };
    const read = () => readlink(Buffer.from(entry.path, 'latin1'), 'latin1');
    try {
      // A timeout is no failure, because the hanging folder may be another service's.
      const target = await (entry.isHostPath ? lookUpOnHost(read) : read());
      if (target !== null) targets.add(target);
    } catch (error) {
      const code = systemCode(error);
      if (code === 'EINVAL') folders.push(entry);
      // Without root, Tendril cannot read the engine's folders.
      else if (!['ENOENT', 'ENOTDIR', 'EACCES'].includes(code))
        throw new CodedError('runtime_failed', `cannot check the container's mounts (${code})`);
    }
  }
  return { folders, targets };
}

function toLatin1(path: string): string {
  return Buffer.from(path).toString('latin1');
}

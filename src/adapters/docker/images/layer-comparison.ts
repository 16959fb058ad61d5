/**
 * Compares the files that an engine has unpacked with the layers that they came from (OCI Image
 * Format, "Image Layer Filesystem Changeset"). Where engines may differ in how they apply a layer,
 * the files are left out, so that an intact image never counts as damaged.
 */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { limits } from '../../../core/base/limits/limits.ts';
import { type RawTarEntry, readRawTar, TAR_END } from '../../../formats/tar.ts';

const WHITEOUT_PREFIX = '.wh.';
const OPAQUE_MARKER = '.wh..wh..opq';
/** The paths that engines replace in each container. */
const ENGINE_PATHS =
  /^\/(\.dockerenv|etc\/(hostname|hosts|mtab|resolv\.conf)|run\/\.containerenv|(dev|proc|sys)(\/.*)?)$/s;
/** In place of the hash of a hard link to a file that is left out. */
const UNKNOWN = 'unknown';
/** The approximate memory of an entry, without its path. */
const ENTRY_BYTES = 200;
const ENTRIES_PER_TURN = 1_000;

interface LayerItem {
  readonly path: string;
  readonly kind: RawTarEntry['kind'];
  /** The hash of a file or a symbolic link. */
  readonly hash: string | null;
}

export class LayerComparison {
  /** By diff id. Null stands for a layer that could not be listed. */
  readonly #layers = new Map<string, readonly LayerItem[] | null>();
  #bytes = 0;

  /** Reads an uncompressed layer, and resolves to its diff id. Rejects only if `layer` does. */
  async add(layer: AsyncIterable<Uint8Array>): Promise<string> {
    const hash = createHash('sha256');
    let failure: unknown;
    const chunks = (async function* () {
      try {
        for await (const chunk of layer) {
          hash.update(chunk);
          yield chunk;
        }
      } catch (error) {
        failure = error;
      }
      // Engines accept a layer without its last padding and its end blocks.
      yield TAR_END;
    })();
    const items = await this.#list(chunks).catch(() => null);
    for await (const _ of chunks);
    if (failure) throw failure;
    const id = `sha256:${hash.digest('hex')}`;
    this.#layers.set(id, items);
    return id;
  }

  /**
   * Resolves to a path that is missing or different in `root`, which is the export of a container
   * with these layers, or to null. Nothing is known below a layer that has not been listed.
   */
  async findDamage(
    diffIds: readonly string[],
    root: AsyncIterable<Uint8Array>,
  ): Promise<string | null> {
    const layers = diffIds.map((id) => this.#layers.get(id) ?? null);
    const known = layers.slice(layers.lastIndexOf(null) + 1).flatMap((items) => items ?? []);
    const expected = await listVisibleFiles(known);
    // An export has the contents under any one of the names of a file.
    const linked = new Set(known.filter(({ kind }) => kind === 'hardlink').map(({ path }) => path));
    const found = new Map<string, string | null>();
    for await (const entry of readRawTar(root)) {
      const path = normalise(entry.path);
      if (!expected.has(path) && !linked.has(path)) continue;
      const isLink = entry.kind === 'hardlink';
      found.set(
        path,
        isLink ? (found.get(normalise(entry.target)) ?? UNKNOWN) : await hashOf(entry),
      );
    }
    for (const [path, hash] of expected)
      if (found.get(path) !== hash && found.get(path) !== UNKNOWN) return path;
    return null;
  }

  async #list(layer: AsyncIterable<Uint8Array>): Promise<LayerItem[] | null> {
    const items: LayerItem[] = [];
    for await (const entry of readRawTar(layer)) {
      this.#bytes += ENTRY_BYTES + entry.path.length;
      const isSparse = Object.keys(entry.records).some((key) => key.startsWith('GNU.sparse.'));
      if (isSparse || this.#bytes > limits.imageListingBytes) return null;
      items.push({ path: normalise(entry.path), kind: entry.kind, hash: await hashOf(entry) });
    }
    return items;
  }
}

/** The hashes of the files that no later entry replaces or deletes, by path. */
async function listVisibleFiles(items: readonly LayerItem[]): Promise<Map<string, string>> {
  const links = new Set(items.filter(({ kind }) => kind === 'symlink').map(({ path }) => path));
  /** Names that are written or deleted through a symbolic link, and so in an unknown folder. */
  const unclear = new Set<string>();
  /** Paths that a later entry has, and those below which it hides everything. */
  const [taken, closed] = [new Set<string>(), new Set<string>()];
  const visible = new Map<string, string>();
  for (const [at, { hash, kind, path }] of [...items].reverse().entries()) {
    if (taken.size > limits.layerEntries) break;
    if (at % ENTRIES_PER_TURN === 0) await nextTurn();
    const [folder, name, parents] = [posix.dirname(path), posix.basename(path), parentsOf(path)];
    const subject = name.startsWith(WHITEOUT_PREFIX) ? name.slice(WHITEOUT_PREFIX.length) : name;
    const target = name === OPAQUE_MARKER ? folder : posix.join(folder, subject);
    if (kind !== 'folder' && parents.some((one) => links.has(one))) unclear.add(subject);
    const isHidden = taken.has(path) || parents.some((one) => closed.has(one));
    if (hash && !isHidden && !path.includes(`/${WHITEOUT_PREFIX}`) && !ENGINE_PATHS.test(path))
      visible.set(path, hash);
    for (const one of [target, ...parents]) taken.add(one);
    if (kind !== 'folder') closed.add(target);
  }
  for (const path of visible.keys())
    if (path.split('/').some((name) => unclear.has(name))) visible.delete(path);
  return visible;
}

function parentsOf(path: string): string[] {
  return path === '/' ? [] : [posix.dirname(path), ...parentsOf(posix.dirname(path))];
}

function normalise(path: string): string {
  return posix.resolve('/', path.slice(0, limits.imagePathBytes + 1));
}

async function hashOf({ content, kind, path, target }: RawTarEntry): Promise<string | null> {
  // The oldest tar format marks a folder only with a trailing slash.
  if ((kind !== 'file' && kind !== 'symlink') || path.endsWith('/')) return null;
  const hash = createHash('sha256').update(kind === 'file' ? 'file:' : `link:${target}`);
  for await (const chunk of content) hash.update(chunk);
  return hash.digest('base64');
}

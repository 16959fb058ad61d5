/**
 * Rewrites an untrusted image layer as an archive that tar can extract into a lower directory of
 * overlayfs (OCI Image Format, "Image Layer Filesystem Changeset"). Every header is encoded afresh,
 * so tar cannot interpret an entry differently from this filter.
 *
 *  - layers/no-special-files: An unpacked layer has no device file and no overlayfs attribute,
 *    apart from the whiteouts and opaque folders that the image format can express.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  formatRawHeader,
  paddingOf,
  type RawTarHeader,
  readRawTar,
  segmentsOf,
  TAR_END,
} from '../../../formats/tar.ts';

const WHITEOUT_PREFIX = '.wh.';
/** Names with this prefix are metadata of AUFS, and not part of the image. */
const METADATA_PREFIX = '.wh..wh.';
const OPAQUE_MARKER = '.wh..wh..opq';
const OPAQUE_RECORD = 'SCHILY.xattr.trusted.overlay.opaque';
const KEPT_ATTRIBUTE =
  /^SCHILY\.xattr\.(security\.capability$|system\.posix_acl_|user\.(?!overlay\.))/;
const [FILE, CHARACTER_DEVICE, FOLDER, PIPE] = ['0', '3', '5', '6'];
/** The kernel follows as many symbolic links in one path. */
const LINK_HOPS = 40;
/** The approximate memory of an indexed header or record, without its strings. */
const OBJECT_BYTES = 200;
const BUSY_MS_MAX = 20;

/** A folder that has entries, but no header of its own. */
const IMPLIED_FOLDER: RawTarHeader = {
  path: '',
  kind: 'folder',
  type: FOLDER,
  mode: 0o755,
  uid: 0,
  gid: 0,
  bytes: 0,
  modifiedMs: 0,
  target: '',
  records: {},
};

/** `claim` is called with the size of each entry before it is passed on, and may throw. */
export async function* filterLayer(
  layer: AsyncIterable<Uint8Array>,
  claim: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  const tree = new LayerTree();
  let pausedMs = performance.now();
  for await (const { content, ...given } of readRawTar(layer)) {
    // Entries that are already buffered would otherwise be processed without a break.
    if (performance.now() - pausedMs > BUSY_MS_MAX) {
      await nextTurn();
      pausedMs = performance.now();
    }
    for (const header of tree.add(given)) {
      const encoded = formatRawHeader(header);
      claim(encoded.length + header.bytes);
      yield encoded;
      if (header.bytes === 0) continue;
      yield* content;
      yield paddingOf(header.bytes);
    }
  }
  // Adding entries has changed the times of folders, and some have turned out to be opaque.
  for (const folder of tree.folders()) yield formatRawHeader(folder);
  yield TAR_END;
}

/** Tracks folders and symbolic links, so that no path that tar gets leads through a link. */
class LayerTree {
  readonly #index = new Map<string, RawTarHeader>();
  readonly #opaque = new Set<string>();
  #indexBytes = 0;
  #entries = 0;

  /** Yields the headers to extract for an entry, starting with its missing parent folders. */
  *add(given: RawTarHeader): Generator<RawTarHeader> {
    this.#count(given.path);
    const header = normalise(given);
    const parents = this.#resolve(given.path);
    const name = parents.pop();
    if (name === undefined || parents.some((one) => one.startsWith(METADATA_PREFIX))) return;
    let parent = '.';
    for (const segment of parents) {
      parent += `/${segment}`;
      if (this.#index.has(parent)) continue;
      this.#count(parent);
      yield this.#record({ ...IMPLIED_FOLDER, path: parent });
    }
    const path = `${parent}/${name}`;
    if (name === OPAQUE_MARKER) this.#opaque.add(parent);
    if (name.startsWith(METADATA_PREFIX)) return;
    if (name.startsWith(WHITEOUT_PREFIX)) {
      const hidden = name.slice(WHITEOUT_PREFIX.length);
      if (['', '.', '..'].includes(hidden)) throw refusal(path, 'is an invalid whiteout');
      yield this.#record(whiteoutAt(`${parent}/${hidden}`));
    } else if (header.kind === 'hardlink') {
      const target = ['.', ...this.#resolve(header.target)].join('/');
      const linked = this.#index.get(target);
      if (linked?.kind === 'folder') throw refusal(path, 'is a hard link to a folder');
      // A hard link to a symbolic link is itself a symbolic link.
      this.#record({ ...(linked ?? header), path });
      yield { ...header, path, target };
    } else if (header.device === 'c 0:0') yield this.#record(whiteoutAt(path));
    else if (header.device === undefined) yield this.#record({ ...header, path });
  }

  *folders(): Generator<RawTarHeader> {
    for (const [path, header] of this.#index) {
      if (header.kind !== 'folder') continue;
      yield this.#opaque.has(path)
        ? { ...header, records: { ...header.records, [OPAQUE_RECORD]: 'y' } }
        : header;
    }
  }

  #count(path: string): void {
    this.#entries += 1;
    if (this.#entries > limits.layerEntries)
      throw refusal(path, `exceeds the limit of ${limits.layerEntries} entries in a layer`);
  }

  #record(header: RawTarHeader): RawTarHeader {
    const { kind, path, records, target } = header;
    if (kind !== 'folder' && this.#index.get(path)?.kind === 'folder')
      throw refusal(path, 'replaces a folder of the same layer');
    if (kind !== 'folder' && kind !== 'symlink') {
      this.#index.delete(path);
      return header;
    }
    this.#indexBytes += OBJECT_BYTES + path.length + target.length;
    for (const [key, value] of Object.entries(records))
      this.#indexBytes += OBJECT_BYTES + key.length + value.length;
    if (this.#indexBytes > limits.layerIndexBytes)
      throw refusal(path, 'is in a layer with too many folders and symbolic links');
    // A copy, because a substring keeps the whole pax record in memory that it was cut from.
    const copy = structuredClone(header);
    this.#index.set(copy.path, copy);
    return header;
  }

  /** Follows the links in all but the last segment, with the layer as the root, as Docker does. */
  #resolve(path: string): string[] {
    const pending = [...segmentsOf(path)].reverse();
    if (pending.includes('..')) throw refusal(path, 'contains ".."');
    let resolved = '.';
    let hops = 0;
    let followedBytes = 0;
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const link = pending.length > 0 ? this.#index.get(`${resolved}/${next}`) : undefined;
      if (next === '..') resolved = resolved.slice(0, Math.max(1, resolved.lastIndexOf('/')));
      else if (link?.kind !== 'symlink') resolved += `/${next}`;
      else {
        hops += 1;
        followedBytes += link.target.length;
        if (hops > LINK_HOPS || followedBytes > limits.imagePathBytes)
          throw refusal(path, 'leads through too many symbolic links');
        if (link.target.startsWith('/')) resolved = '.';
        pending.push(...[...segmentsOf(link.target)].reverse());
      }
      if (resolved.length > limits.imagePathBytes) throw refusal(path, 'is too long');
    }
    return resolved.split('/').slice(1);
  }
}

/** Validates a header, and drops the fields and records that must not reach tar. */
function normalise(header: RawTarHeader): RawTarHeader {
  const { device, gid, path, target, type, uid } = header;
  const records = Object.entries(header.records);
  if (type === 'S' || records.some(([key]) => key.startsWith('GNU.sparse.')))
    throw refusal(path, 'is a sparse file');
  if (header.kind === 'other' && type !== PIPE && device === undefined)
    throw refusal(path, 'has an unknown type');
  if (`${path}${target}`.includes('\0')) throw refusal(path, 'contains a null byte');
  if (Math.max(path.length, target.length) > limits.imagePathBytes)
    throw refusal(path, 'is too long');
  if (![uid, gid].every((id) => Number.isInteger(id) && id >= 0 && id < 2 ** 32 - 1))
    throw refusal(path, 'has an invalid owner');
  // The oldest tar format marks a folder only with a trailing slash.
  const kind = type === '' && path.endsWith('/') ? 'folder' : header.kind;
  const isKept = ([key, value]: [string, string]) =>
    key === 'mtime'
      ? /^\d{1,11}(\.\d{1,9})?$/.test(value)
      : (kind === 'file' || kind === 'folder') && KEPT_ATTRIBUTE.test(key) && !key.includes('\0');
  return {
    ...header,
    kind,
    type: kind === 'file' ? FILE : kind === 'folder' ? FOLDER : type,
    mode: header.mode & 0o7777,
    bytes: kind === 'file' ? header.bytes : 0,
    target: kind === 'symlink' || kind === 'hardlink' ? target : '',
    records: Object.fromEntries(records.filter(isKept)),
  };
}

function whiteoutAt(path: string): RawTarHeader {
  return { ...IMPLIED_FOLDER, path, kind: 'other', type: CHARACTER_DEVICE, mode: 0 };
}

function refusal(path: string, problem: string): CodedError {
  const shown = JSON.stringify(Buffer.from(path.slice(0, 100), 'latin1').toString());
  return new CodedError('runtime_failed', `cannot unpack the image: ${shown} ${problem}`);
}

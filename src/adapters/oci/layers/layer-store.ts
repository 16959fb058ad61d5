/**
 * The unpacked layers of a node's images, as lower directories for overlayfs (ADR 0037). All state
 * is on disk, so the runtimes of services and tasks can each open the same directory.
 *
 *  - layers/complete-or-absent: A layer gets its name only after its archive has matched its hash
 *    and its files are on disk, and loses its name before any file is removed.
 *  - layers/keep-leased: A layer is never removed while a container or a staged image has a lease.
 *    A staged image that has been superseded loses its lease when the disk is full.
 *  - layers/keep-reserve: Unpacking fails instead of using the last free space or inodes.
 *  - layers/root-only: Only root can enter the store, because layers contain setuid programs.
 */
import { execFile } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import {
  chmodSync,
  createReadStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { freeBytesOf } from '../../../core/base/free-space.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { TAR_END } from '../../../formats/tar.ts';
import { verifiedChunks } from '../../../formats/verified-chunks.ts';
import { replaceFileSync, syncFolder } from '../../../io/replace-file.ts';
import { systemCode } from '../../../io/system-code.ts';
import type { ImageFile, LocalImage } from '../../../ports/local-image.ts';
import { extractConfined } from './confined-tar.ts';
import { filterLayer } from './layer-filter.ts';

const run = promisify(execFile);

/** 144 bits of the hash. */
const NAME_LENGTH = 24;
/** While the disk has space, unused layers stay this long for rollbacks and scheduled tasks. */
const KEPT_MS = 7 * 24 * 3_600_000;
/** A failing release may fill the disk, and its rollback must not need space to unpack. */
const ROLLBACK_MS = 2 * 3_600_000;
/** Unused layers stay only for `ROLLBACK_MS` if less than this share of the disk would be free. */
const LOW_SHARE = 1 / 5;
/** The share of inodes that unpacking leaves free, and the most that it leaves of a small disk. */
const RESERVE_SHARE = 1 / 10;
/** Other programs write too, so the free space is measured again after this much. */
const MEASURE_BYTES = 1024 * 1024;

/** Serialises unpacking and removal, by directory. */
const changes = new KeyedQueue();

export class LayerStore {
  readonly #directory: string;
  readonly #leases: string;
  /** Holds layers that are being unpacked or removed. */
  readonly #scratch: string;

  constructor(directory: string) {
    this.#directory = resolve(directory);
    this.#leases = join(this.#directory, 'leases');
    this.#scratch = join(this.#directory, 'scratch');
  }

  /**
   * Returns at least one lower directory, the lowest first. All are directly inside the store.
   *
   * `holder` is an existing folder, such as that of a container, and the layers are kept until
   * it is deleted. Null stages the image: its layers are kept until a container takes them over, or
   * the image leaves the blob store.
   */
  async unpack(image: LocalImage, holder: string | null): Promise<string[]> {
    // overlayfs refuses a repeated directory. The highest copy hides everything in the lower ones.
    const layers = [
      ...new Map(image.layers.toReversed().map((one) => [nameOf(one), one])),
    ].reverse();
    if (layers.length > limits.unpackedLayers)
      throw new CodedError(
        'runtime_failed',
        `the image has more than ${limits.unpackedLayers} layers`,
      );
    const names = layers.map(([name]) => name);
    const lease = holder ?? image.config.path;
    try {
      const empty = join(this.#directory, 'empty');
      mkdirSync(this.#leases, { recursive: true });
      chmodSync(this.#directory, 0o700);
      if (layers.length === 0) mkdirSync(empty, { recursive: true });
      this.#writeLease(lease, names);
      // An image that is already unpacked does not wait for others.
      const missing = layers.flatMap(([name, layer]) =>
        existsSync(this.#pathOf(name)) ? [] : layer,
      );
      if (missing.length > 0) {
        // If the cache cannot free enough space, removing unused layers still may.
        await image.prepareLayers?.(missing).catch((error: unknown) => {
          if (!(error instanceof CodedError) || error.code !== 'disk_full') throw error;
        });
        await changes.run(this.#directory, () => this.#addMissing(new Map(layers), lease));
      }
      if (holder !== null) rmSync(this.#leaseOf(image.config.path), { force: true });
      return layers.length === 0 ? [empty] : names.map((name) => this.#pathOf(name));
    } catch (error) {
      if (error instanceof CodedError) throw error;
      const code = /ENOSPC|EDQUOT/.test(systemCode(error)) ? 'disk_full' : 'runtime_failed';
      throw new CodedError(code, `cannot unpack the image: ${error}`, [], error);
    }
  }

  /**
   * Removes the layers without a lease if they are old or the disk is low. Call it after deleting a
   * holder. Never rejects, because the next call tries again.
   */
  removeUnused(): Promise<void> {
    return changes.run(this.#directory, () => this.#collect(0)).catch(() => undefined);
  }

  /** Removes the layers that no container uses, even of staged images, unless they are `kept`. */
  removeExcept(kept: readonly ImageFile[]): Promise<void> {
    const names = new Set(kept.map(nameOf));
    const isHeld = (holder: string) =>
      kept.some(({ path }) => path === holder) || statOf(holder)?.isDirectory() === true;
    return changes.run(this.#directory, async () => {
      await this.#emptyScratch();
      await this.#remove(this.#findUnused(isHeld).filter((name) => !names.has(name)));
    });
  }

  async #addMissing(layers: ReadonlyMap<string, ImageFile>, holder: string): Promise<void> {
    // An attempt that has failed in the meantime may have dropped the lease.
    this.#writeLease(holder, [...layers.keys()]);
    const missing = [...layers].filter(([name]) => !existsSync(this.#pathOf(name)));
    const addAll = async (neededBytes: number) => {
      await this.#collect(neededBytes);
      for (const [name, layer] of missing)
        if (!existsSync(this.#pathOf(name))) await this.#add(layer);
    };
    try {
      await addAll(missing.reduce((sum, [, { bytes }]) => sum + bytes, 0)).catch(
        (error: unknown) => {
          // Small files take more space on disk than in the archive.
          const isFull = error instanceof CodedError && error.code === 'disk_full';
          if (!isFull || this.#findUnused().length === 0) throw error;
          return addAll(Number.POSITIVE_INFINITY);
        },
      );
    } catch (error) {
      rmSync(this.#leaseOf(holder), { force: true });
      const added = new Map(missing);
      await this.#remove(this.#findUnused().filter((name) => added.has(name)));
      throw error;
    }
  }

  async #add(layer: ImageFile): Promise<void> {
    const root = join(this.#scratch, randomUUID());
    mkdirSync(root, { recursive: true });
    const file = createReadStream(layer.path);
    try {
      await new Promise((opened, failed) => file.once('open', opened).on('error', failed));
      const archive = filterLayer(verified(file, layer.sha256), guardReserve(root));
      const files = await extractConfined(archive, root);
      // Unlike `syncFileSystem`, this reports a failure.
      await run('sync', ['-f', files]);
      renameSync(files, this.#pathOf(nameOf(layer)));
      await syncFolder(this.#directory);
    } finally {
      file.destroy();
      await this.#emptyScratch();
    }
  }

  async #collect(neededBytes: number): Promise<void> {
    await this.#emptyScratch();
    const disk = statfsSync(this.#directory);
    const isLow =
      freeBytesOf(disk) - neededBytes < disk.blocks * disk.bsize * LOW_SHARE ||
      disk.ffree < disk.files * LOW_SHARE;
    const isOld = (name: string) =>
      statSync(this.#pathOf(name)).mtimeMs < Date.now() - (isLow ? ROLLBACK_MS : KEPT_MS);
    await this.#remove(
      this.#findUnused().filter((name) => neededBytes === Number.POSITIVE_INFINITY || isOld(name)),
    );
  }

  /** Also drops the leases whose holders are gone, and records that time on their layers. */
  #findUnused(exists = (holder: string) => statOf(holder) !== undefined): string[] {
    const unused = new Set(
      readdirSync(this.#directory).filter((name) => name.length === NAME_LENGTH),
    );
    const now = new Date();
    for (const file of readdirSync(this.#leases)) {
      const [holder = '', ...names] = readFileSync(join(this.#leases, file), 'utf8').split('\0');
      const isHeld = exists(holder);
      for (const name of names) {
        if (isHeld) unused.delete(name);
        else if (unused.has(name)) utimesSync(this.#pathOf(name), now, now);
      }
      if (!isHeld) rmSync(join(this.#leases, file));
    }
    return [...unused];
  }

  /** Renames synchronously, so that no lease can be taken after `#findUnused` has run. */
  async #remove(names: readonly string[]): Promise<void> {
    if (names.length === 0) return;
    for (const name of names) renameSync(this.#pathOf(name), join(this.#scratch, randomUUID()));
    await syncFolder(this.#directory);
    await this.#emptyScratch();
  }

  /** Runs rm(1), which needs little memory for any number of files. */
  async #emptyScratch(): Promise<void> {
    // Not recursive, so that a late cleanup does not recreate a deleted data directory.
    if (!existsSync(this.#scratch)) mkdirSync(this.#scratch);
    const names = readdirSync(this.#scratch);
    if (names.length > 0)
      await run('rm', ['-rf', '--one-file-system', '--', ...names], { cwd: this.#scratch });
  }

  #writeLease(holder: string, names: readonly string[]): void {
    const [path, content] = [this.#leaseOf(holder), [holder, ...names].join('\0')];
    // A container must be able to restart on a full disk.
    if (existsSync(path) && readFileSync(path, 'utf8') === content) return;
    replaceFileSync(path, content);
  }

  #leaseOf(holder: string): string {
    return join(this.#leases, createHash('sha256').update(holder).digest('hex'));
  }

  #pathOf(name: string): string {
    return join(this.#directory, name);
  }
}

function statOf(path: string) {
  return statSync(path, { throwIfNoEntry: false });
}

function nameOf({ sha256 }: ImageFile): string {
  return Buffer.from(sha256, 'hex').toString('base64url').slice(0, NAME_LENGTH);
}

async function* verified(
  chunks: AsyncIterable<Uint8Array>,
  sha256: string,
): AsyncGenerator<Uint8Array> {
  const message = `the layer sha256:${sha256} does not match its hash`;
  yield* verifiedChunks(chunks, sha256, () => new CodedError('runtime_failed', message));
  // Some builders omit the end marker, which Docker accepts.
  yield TAR_END;
}

/** Returns a function that throws if an entry of the given size would use the disk's reserve. */
function guardReserve(folder: string): (bytes: number) => void {
  let allowedBytes = 0;
  let blockBytes = 0;
  return (bytes) => {
    allowedBytes -= bytes + blockBytes;
    if (allowedBytes > 0) return;
    const disk = statfsSync(folder);
    const reserveBytes = Math.min(
      limits.layerReserveBytes,
      disk.blocks * disk.bsize * RESERVE_SHARE,
    );
    const spareBytes = freeBytesOf(disk) - reserveBytes - bytes;
    if (spareBytes < 0 || disk.ffree < disk.files * RESERVE_SHARE)
      throw new CodedError('disk_full', 'there is not enough space to unpack the image');
    allowedBytes = Math.min(spareBytes, MEASURE_BYTES);
    blockBytes = disk.bsize;
  };
}

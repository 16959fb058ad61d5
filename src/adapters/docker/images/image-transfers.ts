/**
 * Pulls images from registries and loads them from archives. This module is imported on the first
 * transfer.
 *
 *  - docker/shared-transfer: Instances that wait for the same image share one transfer. An archive
 *    is loaded once.
 *  - docker/archive-keeps-tags: An archive changes no image name in the engine. Otherwise a team
 *    could call its image `postgres:16`, and the services of other teams would run it.
 */
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { type Result, refused } from '../../../core/base/result.ts';
import { canonicalArchitecture } from '../../../core/capacity/architecture.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { isBuiltImage } from '../../../core/model/spec/container.ts';
import type { ImageLogin } from '../../../core/model/spec/secrets.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ImageArchive } from '../container-config.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import type { ImageTransfer } from '../engine/engine-images.ts';
import { renameArchive } from '../engine/rename-archive.ts';
import { DurableImages } from './durable-images.ts';
import { parseImageReference } from './image-reference.ts';
import type { PulledImages } from './pulled-images.ts';

export interface ImageTransfersComponents {
  readonly clock: Clock;
  readonly engine: EngineApi;
  readonly images: PulledImages;
}

/**
 * Matches a registry's message about a refused login. The engine relays only the text, not the
 * error code.
 */
const LOGIN_REFUSED =
  /unauthorized|authentication required|access(?: to the resource is)? denied|denied:|no basic auth/i;
const IMAGE_UNKNOWN =
  /manifest unknown|not found|name unknown|no matching manifest|no image found/i;
/** Most 64-bit machines can also run programs for these 32-bit architectures. */
const SMALLER_ARCHITECTURES: Readonly<Record<string, string>> = { amd64: '386', arm64: 'arm' };
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);

export class ImageTransfers {
  readonly #components: ImageTransfersComponents;
  readonly #durable: DurableImages;
  readonly #transfers = new Map<string, Promise<void>>();
  /**
   * The errors for archives that did not contain the expected image, by `archiveTag`. They are
   * cached because loading the archive again would not help.
   */
  readonly #mismatches = new Map<string, CodedError>();
  /** Loads run one at a time, so that each starts with the correct image names. */
  readonly #loads = new SerialQueue();
  #loadCount = 0;

  constructor(components: ImageTransfersComponents) {
    this.#components = components;
    this.#durable = new DurableImages(components);
  }

  /**
   * Rejects with `image_refused` or `image_not_found` if the registry says so, and with
   * `image_unavailable` if it gives no usable response.
   */
  async pull(image: string, login: ImageLogin | null, signal: AbortSignal): Promise<void> {
    const key = JSON.stringify([image, login]);
    const pull = () => this.#durable.receive(image, () => this.#pull(image, login));
    await this.#share(key, pull, signal);
  }

  /** See `DurableImages.recover`. */
  recover(image: string, signal: AbortSignal): Promise<void> {
    return unlessStopped(this.#durable.recover(image), signal);
  }

  /**
   * Loads `image` from the archive if necessary, and returns the name under which the engine stores
   * it.
   */
  async load(image: string, archive: ImageArchive, signal: AbortSignal): Promise<string> {
    const tag = archiveTag(image, archive);
    const mismatch = this.#mismatches.get(tag);
    if (mismatch) throw mismatch;
    await this.#share(tag, () => this.#provide(image, archive, tag), signal);
    return tag;
  }

  /**
   * Resolves when the current loads have finished. During a load, image names may be wrong
   * (docker/archive-keeps-tags).
   */
  async untilNamesAreRight(signal: AbortSignal): Promise<void> {
    if (this.#loadCount > 0) await unlessStopped(this.#loads.settled(), signal);
  }

  /**
   * Joins the running transfer for `key`, or starts one. `signal` aborts the wait but not the
   * transfer, because other callers may need the image.
   */
  async #share(key: string, start: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const transfer = this.#transfers.get(key) ?? start().finally(() => this.#transfers.delete(key));
    this.#transfers.set(key, transfer);
    await unlessStopped(transfer, signal);
  }

  async #pull(image: string, login: ImageLogin | null): Promise<void> {
    const { engine } = this.#components;
    const outcome = await this.#watch((transfer) => engine.images.pull(image, login, transfer));
    if (!outcome.ok) throw pullFailure(image, login, outcome.error);
  }

  async #provide(image: string, archive: ImageArchive, tag: string): Promise<void> {
    const { engine } = this.#components;
    await this.#durable.recover(tag);
    if ((await engine.images.inspect(tag)) === null)
      await this.#durable.receive(tag, () =>
        this.#loadInTurn(isBuiltImage(image) ? tag : image, archive, tag),
      );
    const loaded = await engine.images.inspect(tag);
    if (loaded === null) return; // the start reports that it is missing
    const needed = canonicalArchitecture(loaded.Architecture);
    const own = canonicalArchitecture((await engine.info()).architecture);
    if (needed !== own && needed !== SMALLER_ARCHITECTURES[own])
      throw new CodedError(
        'node_unsuitable',
        `the node is ${own}, but ${image} in artifact ${archive.name} is for ${needed}`,
      );
  }

  #loadInTurn(image: string, archive: ImageArchive, tag: string): Promise<void> {
    this.#loadCount += 1;
    const loaded = this.#loads.run(() => this.#load(image, archive, tag));
    return loaded.finally(() => {
      this.#loadCount -= 1;
    });
  }

  /** If `image` equals `tag`, the archive's only image is loaded under that name. */
  async #load(image: string, archive: ImageArchive, tag: string): Promise<void> {
    // An interrupted load leaves the image under its own name, which keeps its layers in use.
    if ((await this.#components.images.unsynced.find(tag))?.isInterrupted)
      await this.#durable.removeIfDamaged(image);
    const before = await this.#components.engine.images.listNames();
    let names: readonly string[] | undefined;
    try {
      names = await this.#send(archive, image === tag ? tag : null);
      await this.#tagWanted(image, archive, tag, names);
    } finally {
      await this.#restoreNames(before, archive, tag, names);
    }
  }

  /**
   * Undoes the changes that loading an archive made to the engine's image names. `loaded` lists the
   * names in the archive, and is undefined if the load failed without reporting them.
   */
  async #restoreNames(
    before: ReadonlyMap<string, string>,
    archive: ImageArchive,
    tag: string,
    loaded: readonly string[] | undefined,
  ): Promise<void> {
    const { engine, images } = this.#components;
    for (const [name, id] of await engine.images.listNames()) {
      const former = before.get(name);
      if (id === former || name === tag || loaded?.includes(name) === false) continue;
      if (!(await engine.images.remove(name))) {
        // The engine refuses to remove the last name of an image that a container uses, so give the
        // image a spare name first.
        const spare = archiveTag(id, archive);
        await engine.images.tag(id, spare);
        await images.add(spare, id);
        await engine.images.remove(name);
      }
      if (former !== undefined) await engine.images.tag(former, name);
    }
  }

  async #tagWanted(
    image: string,
    archive: ImageArchive,
    tag: string,
    names: readonly string[],
  ): Promise<void> {
    const { engine } = this.#components;
    const ids = new Set<string | undefined>();
    for (const name of names) ids.add((await engine.images.inspect(name))?.Id);
    // An archive does not preserve the registry's digest, but an image id is a digest too.
    const wanted = await engine.images.inspect(parseImageReference(image).digest ?? image);
    if (wanted === null || !ids.has(wanted.Id)) {
      const what = `artifact ${archive.name} contains ${names.join(', ') || 'no image'}, not ${image}`;
      const mismatch = new CodedError('image_archive_invalid', what);
      this.#mismatches.set(tag, mismatch);
      throw mismatch;
    }
    await engine.images.tag(wanted.Id, tag);
  }

  async #send({ name, source }: ImageArchive, tag: string | null): Promise<readonly string[]> {
    const { engine } = this.#components;
    const saved = await openArchive(source);
    const file =
      tag === null ? saved : Readable.from(renameArchive(saved, tag), { objectMode: false });
    const outcome = await this.#watch(async (transfer) => {
      const loaded = engine.images.load(file.pause().on('data', transfer.onProgress), transfer);
      return await loaded
        .catch((error: unknown) => {
          if (file.errored === null) throw error;
          return refused(file.errored.message);
        })
        .finally(() => {
          file.destroy();
          saved.destroy();
        });
    });
    if (outcome.ok) return outcome.value;
    const problem = outcome.error.replace(/:?\n.*/s, ''); // Podman adds a line for each format
    throw new CodedError('image_archive_invalid', `artifact ${name} (${problem})`);
  }

  /**
   * Aborts a transfer that makes no progress. A stalled or broken stream is returned as a refusal.
   */
  async #watch<T>(
    run: (transfer: ImageTransfer) => Promise<Result<T, string>>,
  ): Promise<Result<T, string>> {
    const { clock } = this.#components;
    const stalled = new AbortController();
    const startTimer = () => clock.startTimer(limits.imagePullIdleMs, () => stalled.abort());
    let cancelTimer = startTimer();
    const onProgress = () => {
      cancelTimer();
      cancelTimer = startTimer();
    };
    try {
      return await run({ onProgress, signal: stalled.signal });
    } catch (error) {
      if (stalled.signal.aborted)
        return refused(`no progress for ${formatDuration(limits.imagePullIdleMs)}`);
      if (error instanceof CodedError) throw error;
      throw new CodedError('unavailable', 'the container engine aborted the transfer', [], error);
    } finally {
      cancelTimer();
    }
  }
}

async function unlessStopped(work: Promise<unknown>, signal: AbortSignal): Promise<void> {
  const aborted = new Promise<never>((_, reject) => {
    const abort = () =>
      reject(new CodedError('unavailable', 'the instance was stopped before its image arrived'));
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
  });
  await Promise.race([work, aborted]);
}

/**
 * Returns a unique tag for an image from an archive. The image's own name is not enough, because
 * the next archive may contain a different image with that name, and a rollback needs the old one.
 */
function archiveTag(image: string, { sha256 }: ImageArchive): string {
  const hash = createHash('sha256').update(`${sha256} ${image}`).digest('hex');
  return `localhost/tendril-archive:${hash.slice(0, 32)}`;
}

/**
 * Opens an archive and decompresses it if it is gzipped, because Podman 4 does not do that itself.
 */
async function openArchive(path: string): Promise<Readable> {
  const file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(GZIP_MAGIC.length), 0, GZIP_MAGIC.length, 0);
  const bytes = file.createReadStream();
  return buffer.equals(GZIP_MAGIC) ? pipeline(bytes, createGunzip(), () => undefined) : bytes;
}

function pullFailure(image: string, login: ImageLogin | null, message: string): CodedError {
  if (LOGIN_REFUSED.test(message)) {
    const advice = login === null ? 'check its name, or set imageLogin' : 'check its imageLogin';
    return new CodedError('image_refused', `${image}: ${advice} (${message})`);
  }
  const code = IMAGE_UNKNOWN.test(message) ? 'image_not_found' : 'image_unavailable';
  return new CodedError(code, `${image} (${message})`);
}

/**
 * Images on their way from the root to a node. Sites and nodes run the real downloads and blob
 * caches. The root's store and the connections are simulated, and carry no deltas.
 */
import { sleep } from '../../async/sleep.ts';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type BlobReference, writeFolder } from '../../core/model/spec/artifact.ts';
import type { InstanceHook } from '../../drivers/agent/instance-hooks.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { BlobCache, type BlobSource } from '../../features/artifacts/node/blob-cache.ts';
import { listImageFiles } from '../../features/images/core/contents.ts';
import type { DownloadedImage } from '../../features/images/core/downloaded-images.ts';
import {
  type DownloadStatus,
  type ImageKey,
  imageKeySchema,
} from '../../features/images/core/schema.ts';
import { createImageHook } from '../../features/images/node/image-hook.ts';
import { ParentImages } from '../../features/images/node/parent-images.ts';
import type { Clock } from '../../ports/clock.ts';
import { MemoryBlobStore } from '../memory/blob-store.ts';
import type { Box } from './box.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';

const CHUNK_BYTES = 100;
/** At a slow site, a layer takes 400 s, and the default `update.deadline` is 300 s. */
const LAYER_BYTES = 40 * CHUNK_BYTES;
const CHUNK_MS = { slow: 10_000, fast: 200 };

interface ImageTransfer {
  readonly slowSite?: Site;
  /** Each attempt gets no further than the middle of each layer, and fails after this time. */
  readonly stallMs?: number;
}

interface PushedBlob extends ImageTransfer {
  readonly text: string;
  readonly onSent?: (site: Site) => void;
}

export class RootImages {
  readonly #images = new Map<string, BlobReference>();
  readonly #blobs = new Map<string, PushedBlob>();

  /** Returns the digest of a new image. `onSent` is called when a site gets its last byte. */
  push(transfer: ImageTransfer, onSent?: PushedBlob['onSent']): string {
    const digest = `sha256:${sha256(`image ${this.#images.size}`)}`;
    const add = (text: string, own: Omit<PushedBlob, 'text'> = {}) => {
      this.#blobs.set(sha256(text), { ...own, text });
      return { sha256: sha256(text), bytes: text.length };
    };
    // The layers travel side by side, so the larger one arrives last.
    const layers = [
      add(digest.padEnd(LAYER_BYTES / 2), transfer),
      add(digest.padEnd(LAYER_BYTES), { ...transfer, ...(onSent && { onSent }) }),
    ];
    const list = add(writeFolder(listImageFiles({ config: add(digest), layers })));
    this.#images.set(digest, { ...list, folder: true });
    return digest;
  }

  find({ digest }: ImageKey): BlobReference {
    return must(this.#images.get(digest), 'a pushed image');
  }

  async *send(clock: Clock, site: Site, hash: string, from: number): AsyncGenerator<Uint8Array> {
    const { onSent, slowSite, stallMs, text } = must(this.#blobs.get(hash), 'a pushed blob');
    for (let at = from; at < text.length; at += CHUNK_BYTES) {
      if (stallMs !== undefined && at >= text.length / 2) await timeOut(clock, stallMs);
      await sleep(clock, CHUNK_MS[site === slowSite ? 'slow' : 'fast']);
      if (!site.reachesRoot) await timeOut(clock);
      yield Buffer.from(text.slice(at, at + CHUNK_BYTES));
    }
    onSent?.(site);
  }
}

/** The images on one box. Only its blobs and its index outlast a process. */
export class BoxImages {
  readonly #world: ShopWorld;
  readonly #box: Box;
  readonly #store: MemoryBlobStore;
  readonly #entries: DownloadedImage[] = [];
  /** What the latest process offers to the nodes of its site, if it is the orchestrator. */
  #served: { readonly cache: BlobCache; readonly images: ParentImages } | undefined;

  constructor(world: ShopWorld, box: Box) {
    this.#world = world;
    this.#box = box;
    this.#store = new MemoryBlobStore(world.clock);
  }

  /** `clock` belongs to the process that starts. Returns the hook for its agent. */
  start(clock: Clock, site: Site): InstanceHook {
    const root = this.#world.images;
    const source: BlobSource = {
      read: async (blob, from) =>
        this.#box.part.orchestrates === null
          ? (await this.#reachLeader(clock, site)).cache.read(blob, from)
          : root.send(clock, site, blob.sha256, from),
    };
    const used = () => this.#entries.map(({ contents }) => contents);
    const cache = new BlobCache({ clock, store: this.#store, sources: () => [source], used });
    const askRoot = async (key: ImageKey): Promise<DownloadStatus> =>
      site.reachesRoot ? { state: 'stored', contents: root.find(key) } : timeOut(clock);
    const askSite = async (key: ImageKey) => {
      const { images } = await this.#reachLeader(clock, site);
      const status = await Promise.race([images.poll(key, 'db'), timeOut(clock)]);
      await this.#reachLeader(clock, site);
      return status;
    };
    this.#served = { cache, images: this.#open(clock, cache, askRoot) };
    return createImageHook(async () => this.#open(clock, cache, askSite), 'arm64');
  }

  async #reachLeader(clock: Clock, site: Site) {
    await sleep(clock, 1);
    const images = this.#box.lan.isCut ? undefined : site.leader?.images;
    return (images ? images.#served : undefined) ?? timeOut(clock);
  }

  #open(clock: Clock, cache: BlobCache, ask: (key: ImageKey) => Promise<DownloadStatus>) {
    const entries = this.#entries;
    return new ParentImages({
      clock,
      files: { cache, pathOf: (hash) => hash },
      request: (_method, _path, body) => ask(imageKeySchema.parse(body)),
      index: {
        entries,
        used: entries,
        add: async (entry) => void entries.unshift(entry),
      },
    });
  }
}

async function timeOut(clock: Clock, afterMs: number = limits.blobIdleMs): Promise<never> {
  await sleep(clock, afterMs);
  throw new CodedError('unreachable', 'the parent does not respond');
}

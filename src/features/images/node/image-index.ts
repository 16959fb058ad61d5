/** Remembers the contents of the images that a machine has downloaded, for when it is offline. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { ImageId } from '../core/image-table.ts';
import type { ImageKey } from '../core/schema.ts';

export interface IndexedImage extends ImageKey {
  readonly name: string;
  readonly contents: BlobReference;
}

const DOCUMENT = 'index.json';
/** Unused entries are kept as the bases of deltas, for as long as their blobs are cached. */
const UNUSED_ENTRIES = 100;

export class ImageIndex {
  readonly #directory: string;
  readonly #writes = new SerialQueue();
  readonly #users: (() => (image: ImageId) => boolean)[] = [];
  #entries: readonly IndexedImage[] | null = null;

  /** `directory` is the machine's data directory, in which each role has its own index. */
  constructor(directory: string, role: 'node' | 'replica') {
    this.#directory = join(directory, `${role}-images`);
  }

  /** The newest first. The file is read synchronously, because an eviction cannot wait for it. */
  get entries(): readonly IndexedImage[] {
    this.#entries ??= this.#read();
    return this.#entries;
  }

  /** The entries whose blobs must not be evicted. */
  get used(): IndexedImage[] {
    const tests = this.entries.length === 0 ? [] : this.#users.map((create) => create());
    return this.entries.filter((entry) => tests.some((isUsed) => isUsed(entry)));
  }

  /** Before each eviction, `createTest` is asked for a test of whether an image is in use. */
  retain(createTest: () => (image: ImageId) => boolean): void {
    this.#users.push(createTest);
  }

  /** Returns one entry for each architecture. */
  find({ digest, namespace }: ImageId): IndexedImage[] {
    return this.entries.filter((one) => one.digest === digest && one.namespace === namespace);
  }

  /** Resolves once the entry is durable. */
  add(entry: IndexedImage): Promise<void> {
    return this.#writes.run(async () => {
      const former = this.find(entry).find((one) => one.architecture === entry.architecture);
      if (former?.contents.sha256 === entry.contents.sha256) return;
      const used = new Set(this.used);
      const kept = this.entries.filter(
        (one, at) => one !== former && (at < UNUSED_ENTRIES || used.has(one)),
      );
      const entries = [entry, ...kept];
      await new FileStore(this.#directory).write(DOCUMENT, Buffer.from(JSON.stringify(entries)));
      this.#entries = entries;
    });
  }

  #read(): readonly IndexedImage[] {
    try {
      const stored = parseJson(readFileSync(join(this.#directory, DOCUMENT), 'utf8'));
      // The parent can repeat what a damaged file has lost.
      return Array.isArray(stored) ? stored.filter((one) => one?.contents?.sha256 && one.name) : [];
    } catch (error) {
      if (['ENOENT', 'EIO'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
      throw error;
    }
  }
}

/** A node's list of downloaded images, in a file. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { systemCode } from '../../../io/system-code.ts';
import { type DownloadedImage, isSameImage, withDownloaded } from '../core/downloaded-images.ts';
import type { ImageId } from '../core/image-table.ts';
import type { ImageIndex } from './parent-images.ts';

const DOCUMENT = 'index.json';

export class FileImageIndex implements ImageIndex {
  readonly #directory: string;
  readonly #writes = new SerialQueue();
  readonly #users: (() => readonly ImageId[])[] = [];
  #entries: readonly DownloadedImage[] | null = null;

  /** `directory` is the machine's data directory. */
  constructor(directory: string) {
    this.#directory = join(directory, 'image-index');
  }

  /** The file is read synchronously, because an eviction cannot wait for it. */
  get entries(): readonly DownloadedImage[] {
    this.#entries ??= this.#read();
    return this.#entries;
  }

  get used(): DownloadedImage[] {
    const ids = this.#users.flatMap((list) => list());
    return ids.length === 0
      ? []
      : this.entries.filter((one) => ids.some((id) => isSameImage(id, one)));
  }

  /** Before each eviction, `list` is asked for the images that are in use. */
  retain(list: () => readonly ImageId[]): void {
    this.#users.push(list);
  }

  add(entry: DownloadedImage): Promise<void> {
    return this.#writes.run(async () => {
      const entries = withDownloaded(this.entries, entry, this.used);
      await new FileStore(this.#directory).write(DOCUMENT, Buffer.from(JSON.stringify(entries)));
      this.#entries = entries;
    });
  }

  #read(): readonly DownloadedImage[] {
    try {
      const stored = parseJson(readFileSync(join(this.#directory, DOCUMENT), 'utf8'));
      // The parent can repeat what a damaged file has lost.
      return Array.isArray(stored) ? stored.filter((one) => one?.contents?.sha256 && one.name) : [];
    } catch (error) {
      if (['ENOENT', 'EIO'].includes(systemCode(error))) return [];
      throw error;
    }
  }
}

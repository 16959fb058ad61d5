/**
 * The images whose transfer has begun but is not yet synced to disk, in one small document. After a
 * restart, it lists the transfers that a power cut may have interrupted (docker/durable-images).
 */
import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import type { Store } from '../../../ports/store.ts';

const DOCUMENT = 'unsynced.json';
const documentSchema = z.array(z.object({ name: z.string(), formerId: z.nullable(z.string()) }));

interface UnsyncedImage {
  /** The image that had the name before the transfer. */
  readonly formerId: string | null;
  /** Whether the transfer began before tendril last started. */
  readonly isInterrupted: boolean;
}

export class UnsyncedImages {
  readonly #store: Store;
  #images: Promise<Map<string, UnsyncedImage>> | null = null;

  constructor(store: Store) {
    this.#store = store;
  }

  async find(name: string): Promise<UnsyncedImage | undefined> {
    return (await this.#read()).get(name);
  }

  /** The `formerId` of each interrupted transfer, by name. */
  async listInterrupted(): Promise<ReadonlyMap<string, string | null>> {
    const interrupted = [...(await this.#read())].filter(([, one]) => one.isInterrupted);
    return new Map(interrupted.map(([name, { formerId }]) => [name, formerId]));
  }

  async begin(name: string, formerId: string | null): Promise<void> {
    const images = await this.#read();
    if (images.has(name)) return;
    images.set(name, { formerId, isInterrupted: false });
    await this.#write(images);
  }

  async end(name: string): Promise<void> {
    const images = await this.#read();
    if (images.delete(name)) await this.#write(images);
  }

  /** Ends a failed transfer. The layers of an earlier, interrupted one may still be there. */
  async abandon(name: string): Promise<void> {
    if (!(await this.find(name))?.isInterrupted) await this.end(name);
  }

  #read(): Promise<Map<string, UnsyncedImage>> {
    this.#images ??= this.#store
      .read(DOCUMENT)
      .catch(() => null)
      .then((content) => {
        const stored = documentSchema.safeParse(parseJson(Buffer.from(content ?? []).toString()));
        const latest = (stored.data ?? []).slice(-limits.interruptedImageTransfers);
        return new Map(
          latest.map(({ formerId, name }) => [name, { formerId, isInterrupted: true }]),
        );
      });
    return this.#images;
  }

  async #write(images: ReadonlyMap<string, UnsyncedImage>): Promise<void> {
    const stored = [...images].map(([name, { formerId }]) => ({ name, formerId }));
    // A full disk must not prevent a start, and the engine may use another disk.
    await this.#store.write(DOCUMENT, Buffer.from(JSON.stringify(stored))).catch(() => undefined);
  }
}

/**
 * The images that the runtimes of this node have pulled or loaded, in one small document. Images
 * that a user has pulled or built are not in it, so tendril never removes them.
 */
import * as z from 'zod/mini';
import type { Store } from '../../ports/store.ts';

const DOCUMENT = 'pulled.json';

const pulledImageSchema = z.object({
  /** A user may give its name to another image. */
  id: z.string(),
  /** Null: a container used it when this was last checked. */
  unusedSinceMs: z.nullable(z.number()),
});
export type PulledImage = z.output<typeof pulledImageSchema>;

export class PulledImages {
  readonly #store: Store;
  #images: Promise<Map<string, PulledImage>> | null = null;

  constructor(store: Store) {
    this.#store = store;
  }

  /** By the names with which they were pulled. */
  all(): Promise<ReadonlyMap<string, PulledImage>> {
    return this.#read();
  }

  /** Writes only if that is new. */
  async noteUse(name: string): Promise<void> {
    const image = (await this.#read()).get(name);
    if (image && image.unusedSinceMs !== null)
      await this.put(name, { ...image, unusedSinceMs: null });
  }

  /** An image that has just arrived. */
  async add(name: string, id: string): Promise<void> {
    await this.put(name, { id, unusedSinceMs: null });
  }

  async put(name: string, image: PulledImage): Promise<void> {
    const images = await this.#read();
    images.set(name, image);
    await this.#write(images);
  }

  async forget(name: string): Promise<void> {
    const images = await this.#read();
    images.delete(name);
    await this.#write(images);
  }

  #read(): Promise<Map<string, PulledImage>> {
    this.#images ??= this.#store
      .read(DOCUMENT)
      .then((content) => {
        const stored: unknown = JSON.parse(content ? new TextDecoder().decode(content) : '{}');
        return new Map(Object.entries(z.record(z.string(), pulledImageSchema).parse(stored)));
      })
      // A damaged document must not keep instances from starting. Its images stay.
      .catch(() => new Map());
    return this.#images;
  }

  async #write(images: ReadonlyMap<string, PulledImage>): Promise<void> {
    const content = new TextEncoder().encode(JSON.stringify(Object.fromEntries(images)));
    // If the disk is full, images only stay for longer after a restart.
    await this.#store.write(DOCUMENT, content).catch(() => undefined);
  }
}

/**
 * The images that the runtimes of this node have pulled or loaded, in one small document. Images
 * that a user has pulled or built are not in it, so tendril never removes them.
 */
import * as z from 'zod/mini';
import type { Store } from '../../../ports/store.ts';
import { UnsyncedImages } from './unsynced-images.ts';

const DOCUMENT = 'pulled.json';

const pulledImageSchema = z.object({
  /** Recorded because a user may move the name to another image. */
  id: z.string(),
  /** Null if a container was using the image at the last check. */
  unusedSinceMs: z.nullable(z.number()),
});
export type PulledImage = z.output<typeof pulledImageSchema>;

export class PulledImages {
  readonly unsynced: UnsyncedImages;
  /** The image that staging has fetched, by container (runtime/stage-downloads). */
  readonly staged = new Map<string, string>();
  readonly #store: Store;
  #images: Promise<Map<string, PulledImage>> | null = null;

  constructor(store: Store) {
    this.#store = store;
    this.unsynced = new UnsyncedImages(store);
  }

  /** The images, keyed by the name under which they were pulled. */
  all(): Promise<ReadonlyMap<string, PulledImage>> {
    return this.#read();
  }

  /** Marks the image as in use. Writes only if it was marked as unused. */
  async noteUse(name: string): Promise<void> {
    const image = (await this.#read()).get(name);
    if (image && image.unusedSinceMs !== null)
      await this.put(name, { ...image, unusedSinceMs: null });
  }

  /** Records an image that was just pulled or loaded. */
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
      // Treat a corrupt document as empty, so that instances can still start. The images it listed
      // are then never removed.
      .catch(() => new Map());
    return this.#images;
  }

  async #write(images: ReadonlyMap<string, PulledImage>): Promise<void> {
    const content = new TextEncoder().encode(JSON.stringify(Object.fromEntries(images)));
    // If the disk is full, the only effect is that images are kept longer after a restart.
    await this.#store.write(DOCUMENT, content).catch(() => undefined);
  }
}

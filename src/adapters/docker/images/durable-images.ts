/**
 * Protects new images from power cuts. Engines sync their list of layers but not the files, so a
 * power cut during or soon after a transfer leaves layers with empty files. An engine keeps such a
 * layer, and reuses it in later transfers, until nothing refers to it any more.
 *
 *  - docker/durable-images: A pulled or loaded image is synced to disk before an instance is staged
 *    or started with it. After an interrupted transfer, new images are verified first.
 */
import { SerialQueue } from '../../../async/serial-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { syncFileSystem } from '../../../io/sync-files.ts';
import type { ImageFile } from '../../../ports/local-image.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import { UNREADABLE } from '../engine/engine-images.ts';
import { isImageDamaged } from './image-verifier.ts';
import type { PulledImages } from './pulled-images.ts';

export interface DurableImagesComponents {
  readonly engine: EngineApi;
  readonly images: PulledImages;
}

export interface IncomingImage {
  readonly name: string;
  /** Only for a delivered image. */
  readonly layers?: readonly ImageFile[];
}

export class DurableImages {
  readonly #components: DurableImagesComponents;
  /** One for all names, because a repair also removes other images. */
  readonly #queue = new SerialQueue();
  #repairs = 0;

  constructor(components: DurableImagesComponents) {
    this.#components = components;
  }

  /**
   * Runs `transfer`, which puts the image into the engine, and syncs the result. Runs it a second
   * time if the engine reused damaged layers.
   */
  async receive(image: IncomingImage, transfer: () => Promise<unknown>): Promise<void> {
    const { engine, images } = this.#components;
    const { name } = image;
    const formerId = (await engine.images.inspect(name))?.Id ?? null;
    await images.unsynced.begin(name, formerId);
    for (let attempt = 0; attempt < 2; attempt++) {
      const repairs = this.#repairs;
      await transfer().catch(async (error: unknown) => {
        // If the image may have arrived nevertheless, `recover` has to find the entry.
        const id = await engine.images.identify(name).catch(() => UNREADABLE);
        if (id === formerId) await images.unsynced.abandon(name);
        throw error;
      });
      if (await this.#settle(image, formerId)) return;
      // Unless a repair has removed the image, the engine already had it.
      if (repairs === this.#repairs) return await images.unsynced.end(name);
    }
    throw new CodedError(
      'runtime_failed',
      `a power cut damaged a layer of ${name} that the engine still holds; remove the node's unused images`,
    );
  }

  /**
   * Call this before using an image that is already in the engine. If its transfer has not ended,
   * the image is synced, or removed if it is damaged.
   */
  async recover(image: IncomingImage): Promise<void> {
    const transfer = await this.#components.images.unsynced.find(image.name);
    if (transfer) await this.#settle(image, transfer.formerId);
  }

  /** Resolves to whether a new image has arrived intact, which ends its transfer. */
  #settle({ layers, name }: IncomingImage, formerId: string | null): Promise<boolean> {
    const { engine, images } = this.#components;
    return this.#queue.run(async () => {
      const id = await engine.images.identify(name);
      if (id === null || id === formerId) return false;
      // Any interrupted transfer counts, because images with different names share layers.
      const interrupted = await images.unsynced.listInterrupted();
      if (interrupted.size > 0 && (await isImageDamaged(engine, name, layers))) {
        await this.#repair(new Map([...interrupted, [name, formerId]]));
        return false;
      }
      await syncFileSystem((await engine.info()).imageDirectory);
      if (id !== UNREADABLE) await images.add(name, id);
      await images.unsynced.end(name);
      return true;
    });
  }

  /** Undoes these transfers, whose images no instance has used, so that their layers are freed. */
  async #repair(formerIds: ReadonlyMap<string, string | null>): Promise<void> {
    const { images } = this.#components.engine;
    this.#repairs += 1;
    for (const [name, formerId] of formerIds) {
      const id = await images.identify(name);
      if (id === null || id === formerId) continue;
      await images.remove(name);
      // An offline site can still use the image that had this name before.
      if (formerId !== null && (await images.inspect(formerId))) await images.tag(formerId, name);
    }
    await images.releaseInterruptedPulls();
  }
}

/**
 * Protects new images from power cuts. Docker syncs its list of layers but not their files, so a
 * power cut during or soon after a transfer leaves layers with empty files. Docker keeps such an
 * image, and reuses its layers when the image is pulled again.
 *
 *  - docker/durable-images: A pulled or loaded image is synced to disk before an instance is staged
 *    or started with it. After an interrupted transfer, new images are verified first.
 */
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { syncFileSystem } from '../../../io/sync-files.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import { UNREADABLE } from '../engine/engine-images.ts';
import type { PulledImages } from './pulled-images.ts';

export interface DurableImagesComponents {
  readonly engine: EngineApi;
  readonly images: PulledImages;
}

export class DurableImages {
  readonly #components: DurableImagesComponents;
  readonly #queue = new KeyedQueue();

  constructor(components: DurableImagesComponents) {
    this.#components = components;
  }

  /**
   * Runs `transfer`, which puts the image `name` into the engine, and syncs the result. Runs it a
   * second time if the engine reused damaged layers.
   */
  async receive(name: string, transfer: () => Promise<unknown>): Promise<void> {
    const { engine, images } = this.#components;
    const formerId = (await engine.images.inspect(name))?.Id ?? null;
    await images.unsynced.begin(name, formerId);
    for (let attempt = 0; attempt < 2; attempt++) {
      await transfer().catch(async (error: unknown) => {
        // If the image may have arrived nevertheless, `recover` has to find the entry.
        const id = await engine.images.identify(name).catch(() => UNREADABLE);
        if (id === formerId) await images.unsynced.abandon(name);
        throw error;
      });
      if ((await this.#settle(name, formerId)) !== 'removed')
        return await images.unsynced.end(name);
    }
    throw new CodedError(
      'runtime_failed',
      `a power cut damaged a layer of ${name} that another image shares; remove the node's unused images`,
    );
  }

  /**
   * Call this before using an image that is already in the engine. If its transfer has not ended,
   * the image is synced, or removed if it is damaged.
   */
  async recover(name: string): Promise<void> {
    const { unsynced } = this.#components.images;
    const transfer = await unsynced.find(name);
    if (transfer === undefined) return;
    if ((await this.#settle(name, transfer.formerId)) === 'synced') await unsynced.end(name);
  }

  /** Removes the image if an interrupted transfer has damaged it. Returns whether it did. */
  async #removeIfDamaged(name: string): Promise<boolean> {
    const { engine, images } = this.#components;
    // Any interrupted transfer counts, because images with different names share layers.
    if (!(await images.unsynced.hasInterrupted())) return false;
    const id = await engine.images.identify(name);
    if (id === null || (id !== UNREADABLE && !(await engine.images.isDamaged(id)))) return false;
    await engine.images.remove(name);
    return true;
  }

  #settle(name: string, formerId: string | null): Promise<'unchanged' | 'removed' | 'synced'> {
    const { engine, images } = this.#components;
    return this.#queue.run(name, async () => {
      const id = await engine.images.identify(name);
      if (id === null || id === formerId) return 'unchanged';
      if (await this.#removeIfDamaged(name)) {
        // An offline site can still use the image that had this name before.
        if (formerId !== null && (await engine.images.inspect(formerId)))
          await engine.images.tag(formerId, name);
        return 'removed';
      }
      await syncFileSystem((await engine.info()).imageDirectory);
      if (id !== UNREADABLE) await images.add(name, id);
      return 'synced';
    });
  }
}

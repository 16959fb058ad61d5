/**
 * Removes images that no container has used for some time, in the background.
 *
 *  - docker/remove-own-images: An image is removed only if this node has pulled or loaded it, and
 *    if no container of the engine uses it. Containers that have exited or that tendril did not
 *    start count as well, and so do staged instances.
 */
import { ClockHistory } from '../../../core/base/clock-history.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ImageFile } from '../../../ports/local-image.ts';
import type { Logger } from '../../../ports/logger.ts';
import { EngineApi } from '../engine/engine-api.ts';
import { engineSocketPath } from '../engine/engine-socket.ts';
import { deliveredNameOf, isDeliveredName } from './delivered-names.ts';
import type { PulledImage, PulledImages } from './pulled-images.ts';

const CHECK_MS = 3_600_000;
/** Applies without any policy, because the node can restore a delivered image from its blobs. */
const DELIVERED_RETENTION_MS = 3_600_000;

export interface ImageCleanerComponents {
  readonly clock: Clock;
  readonly images: PulledImages;
  readonly logger: Logger;
}

export class ImageCleaner {
  readonly #components: ImageCleanerComponents;
  readonly #engine: EngineApi;
  readonly #history = new ClockHistory();
  #retentionMs = Number.POSITIVE_INFINITY;
  #isClosed = false;
  #cancelTimer: (() => void) | null = null;

  /** `dockerHost` is the value of `DOCKER_HOST`, the same one that the container runtime uses. */
  constructor(components: ImageCleanerComponents, dockerHost: string | undefined) {
    this.#components = components;
    const socket = engineSocketPath(dockerHost);
    this.#engine = new EngineApi(socket.ok ? socket.value : ''); // else nothing is ever pulled
  }

  start(): void {
    this.#schedule();
  }

  /** Sets how long unused images are kept. Null keeps those from registries forever. */
  keepFor(givenMs: number | null): void {
    const retentionMs = givenMs ?? Number.POSITIVE_INFINITY;
    if (retentionMs === this.#retentionMs) return;
    this.#retentionMs = retentionMs;
    this.#schedule();
  }

  /** Removes the delivered images that no container uses at once, unless they are `kept`. */
  async removeExcept(kept: readonly ImageFile[]): Promise<void> {
    const { images } = this.#components;
    const names = new Set(kept.map(({ sha256 }) => deliveredNameOf(sha256)));
    for (const name of images.staged.values()) names.add(name);
    const others = [...(await images.all())].filter(
      ([name]) => isDeliveredName(name) && !names.has(name),
    );
    if (others.length === 0) return;
    const used = new Set((await this.#engine.listContainers()).map(({ ImageID }) => ImageID));
    for (const [name, image] of others) if (!used.has(image.id)) await this.#remove(name, image);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
    this.#engine.close();
  }

  #schedule(): void {
    this.#cancelTimer?.();
    const retentionMs = this.#retentionMs;
    if (this.#isClosed) return;
    const { clock, logger } = this.#components;
    this.#cancelTimer = clock.startTimer(Math.min(retentionMs, CHECK_MS), () => {
      this.#clean(retentionMs)
        .catch((error: unknown) => logger.warn({ problem: String(error) }, 'cannot remove images'))
        .finally(() => {
          if (retentionMs === this.#retentionMs) this.#schedule();
        });
    });
  }

  async #clean(retentionMs: number): Promise<void> {
    const { clock, images } = this.#components;
    const nowMs = clock.nowMs();
    this.#history.read(nowMs, clock.elapsedMs());
    const keptMs = (name: string) =>
      isDeliveredName(name) ? Math.min(retentionMs, DELIVERED_RETENTION_MS) : retentionMs;
    const pulled = [...(await images.all())].filter(([name]) => Number.isFinite(keptMs(name)));
    if (pulled.length === 0) return;
    const used = new Set((await this.#engine.listContainers()).map(({ ImageID }) => ImageID));
    for (const [name, image] of pulled) {
      const { id, unusedSinceMs } = image;
      if (used.has(id) || [...images.staged.values()].includes(name)) await images.noteUse(name);
      else if (unusedSinceMs === null) await images.put(name, { ...image, unusedSinceMs: nowMs });
      else if (this.#history.hasOutlived(unusedSinceMs, keptMs(name)))
        await this.#remove(name, image);
    }
  }

  async #remove(name: string, { id }: PulledImage): Promise<void> {
    const { images, logger } = this.#components;
    const present = await this.#engine.images.inspect(name);
    if (present?.Id === id) {
      if (!(await this.#engine.images.remove(name))) return; // a container has just begun to use it
      logger.info({ image: name }, 'removed an unused image');
    }
    await images.forget(name);
  }
}

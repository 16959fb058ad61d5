/**
 * Keeps a replica's images complete. The leader downloads new images without waiting for a site,
 * which may be offline until the registry has deleted them, and removes unused ones. The other
 * replicas copy its files.
 */
import { SerialQueue } from '../../../async/serial-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import type { ArtifactService } from '../../artifacts/node/artifact-service.ts';
import { ImageTable, type ResolvedImage } from '../core/image-table.ts';
import { findUsedDownloads } from '../core/image-uses.ts';
import { imageLimits } from '../core/limits.ts';
import { findUnusedImages } from '../core/requests.ts';
import type { DownloadStatus, ImageKey } from '../core/schema.ts';
import { untilStored } from './until-stored.ts';

export interface ImageUpkeepComponents
  extends Pick<ReplicaFeatureComponents, 'clock' | 'core' | 'driver' | 'logger'> {
  readonly blobs: Pick<ArtifactService, 'obtain'>;
  readonly download: (key: ImageKey) => Promise<DownloadStatus>;
  readonly listArchitectures: (image: ResolvedImage) => readonly string[];
  readonly removeAbandoned: () => Promise<void>;
  readonly stopped: AbortSignal;
}

/** Lets the request that pins an image commit first, because it may contain the login. */
const DELAY_MS = 1_000;
const FIRST_RETRY_MS = 15_000;

export class ImageUpkeep {
  readonly #components: ImageUpkeepComponents;
  readonly #rounds = new SerialQueue();
  /** The work that needs no repeating, so that an idle replica touches no file. */
  #settled = new Set<string>();
  #retryMs = FIRST_RETRY_MS;
  #cancel: (() => void) | undefined;

  constructor(components: ImageUpkeepComponents) {
    this.#components = components;
    components.stopped.addEventListener('abort', () => this.#cancel?.());
  }

  /** Call this when the images or the leader have changed. */
  checkSoon(): void {
    this.#retryMs = FIRST_RETRY_MS;
    this.#cancel?.();
    this.#cancel = undefined;
    this.#checkAfter(DELAY_MS);
  }

  #checkAfter(delayMs: number): void {
    const { clock, logger, stopped } = this.#components;
    if (stopped.aborted) return;
    this.#cancel ??= clock.startTimer(delayMs, () => {
      this.#cancel = undefined;
      this.#rounds
        .run(() => this.#check())
        .then(
          () => this.#checkAfter(imageLimits.imageKeptMs),
          (error: unknown) => {
            if (!stopped.aborted)
              logger.warn(
                { problem: String(error) },
                'an image is missing on this replica; retrying',
              );
            this.#checkAfter(this.#retryMs);
            this.#retryMs = Math.min(4 * this.#retryMs, imageLimits.imageKeptMs);
          },
        );
    });
  }

  async #check(): Promise<void> {
    const { clock, core, driver } = this.#components;
    if (core.leads && findUnusedImages(core.state, clock.nowMs()).length > 0)
      await driver.submit({ type: 'removeUnusedImages' });
    const before = this.#settled;
    this.#settled = new Set();
    const problems: unknown[] = [];
    for (const [key, run] of core.leads ? this.#listPulls() : this.#listCopies())
      try {
        if (!before.has(key)) await run();
        this.#settled.add(key);
      } catch (error) {
        if (error instanceof CodedError && error.code === 'image_invalid') this.#settled.add(key);
        else problems.push(error);
      }
    await this.#components.removeAbandoned();
    if (problems.length > 0) throw problems[0];
  }

  *#listPulls(): Generator<[string, () => Promise<unknown>]> {
    const { core, download, listArchitectures } = this.#components;
    for (const image of core.state.part(ImageTable).all())
      for (const architecture of listArchitectures(image)) {
        const key = { namespace: image.namespace, digest: image.digest, architecture };
        if (image.platforms.some((one) => one.architecture === architecture && !one.contents))
          yield [JSON.stringify(key), () => untilStored(() => download(key))];
      }
  }

  *#listCopies(): Generator<[string, () => Promise<unknown>]> {
    const { blobs, core } = this.#components;
    const downloads = findUsedDownloads(core.state).filter(({ isComplete }) => isComplete);
    for (const { contents } of [...downloads, ...core.state.part(ImageTable).platformsIn()])
      if (contents) yield [contents.sha256, () => blobs.obtain(contents)];
  }
}

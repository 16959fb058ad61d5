/**
 * Puts images into the engine, from their registries or from the node's blobs. This module is
 * imported on the first transfer.
 *
 *  - docker/shared-transfer: Instances that wait for the same image share one transfer.
 *  - docker/exact-image: A delivered image is identified by the hash of its configuration. It never
 *    gets the name in its spec, under which other teams would run it.
 */
import { formatDuration } from '../../../core/base/duration.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { type Result, refused } from '../../../core/base/result.ts';
import {
  canonicalArchitecture,
  SMALLER_ARCHITECTURES,
} from '../../../core/capacity/architecture.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { parseImageReference } from '../../../core/model/spec/image-name.ts';
import type { ImageLogin } from '../../../core/model/spec/secrets.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { LocalImage } from '../../../ports/local-image.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import type { ImageTransfer } from '../engine/engine-images.ts';
import type { InspectedImage } from '../engine/engine-schemas.ts';
import { deliveredNameOf, isDeliveredName } from './delivered-names.ts';
import { DurableImages } from './durable-images.ts';
import { sendImage } from './image-sender.ts';
import type { PulledImages } from './pulled-images.ts';

export interface ImageTransfersComponents {
  readonly clock: Clock;
  readonly engine: EngineApi;
  readonly images: PulledImages;
}

/**
 * Matches a registry's message about a refused login. The engine relays only the text, not the
 * error code.
 */
const LOGIN_REFUSED =
  /unauthorized|authentication required|access(?: to the resource is)? denied|denied:|no basic auth/i;
const IMAGE_UNKNOWN =
  /manifest unknown|not found|name unknown|no matching manifest|no image found/i;

export class ImageTransfers {
  readonly #components: ImageTransfersComponents;
  readonly #durable: DurableImages;
  readonly #transfers = new Map<string, Promise<void>>();
  #cleanup: Promise<void> | undefined;
  #architecture: string | undefined;

  constructor(components: ImageTransfersComponents) {
    this.#components = components;
    this.#durable = new DurableImages(components);
  }

  /**
   * Rejects with `image_refused` or `image_not_found` if the registry says so, and with
   * `image_unavailable` if it gives no usable response.
   */
  async pull(image: string, login: ImageLogin | null, signal: AbortSignal): Promise<void> {
    if (isDeliveredName(image))
      throw new CodedError('image_not_found', `${image} is a reserved name`);
    const key = JSON.stringify([image, login]);
    const pull = () => this.#durable.receive({ name: image }, () => this.#pull(image, login));
    await this.#share(key, pull, signal);
  }

  /** See `DurableImages.recover`. */
  recover(image: string, signal: AbortSignal): Promise<void> {
    return unlessStopped(this.#durable.recover({ name: image }), signal);
  }

  /** Ensures that the engine has the image under `deliveredNameOf`. */
  async deliver(image: LocalImage, signal: AbortSignal): Promise<void> {
    const name = deliveredNameOf(image.config.sha256);
    await this.#share(name, () => this.#deliver(name, image), signal);
  }

  /**
   * Joins the running transfer for `key`, or starts one. `signal` aborts the wait but not the
   * transfer, because other callers may need the image.
   */
  async #share(key: string, start: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const transfer = this.#transfers.get(key) ?? start().finally(() => this.#transfers.delete(key));
    this.#transfers.set(key, transfer);
    await unlessStopped(transfer, signal);
  }

  async #pull(image: string, login: ImageLogin | null): Promise<void> {
    const { engine } = this.#components;
    const outcome = await this.#watch((transfer) => engine.images.pull(image, login, transfer));
    if (!outcome.ok) throw pullFailure(image, login, outcome.error);
  }

  async #deliver(name: string, image: LocalImage): Promise<void> {
    const { engine } = this.#components;
    this.#cleanup ??= this.#removeInterruptedPulls().catch(() => {
      this.#cleanup = undefined;
    });
    await this.#cleanup;
    const incoming = { name, layers: image.layers };
    await this.#durable.recover(incoming);
    // The containerd image store uses the hash of the manifest as the id.
    const isExact = async ({ Id }: InspectedImage) =>
      deliveredNameOf(Id) === name || (await engine.info()).imageDirectory === null;
    let found = await engine.images.inspect(name);
    if (found === null || !(await isExact(found))) {
      await image.prepareLayers?.();
      await this.#durable.receive(incoming, () => this.#send(image));
      found = await engine.images.inspect(name);
      if (found === null || !(await isExact(found)))
        throw new CodedError(
          'runtime_failed',
          'the engine did not store the image that it was sent',
        );
    }
    // An engine reuses any layer that the configuration names, even that of another namespace.
    if (
      found.RootFS?.Layers?.join() !== image.layers.map(({ sha256 }) => `sha256:${sha256}`).join()
    )
      throw new CodedError('runtime_failed', "the image's configuration does not match its layers");
    const needed = canonicalArchitecture(found.Architecture);
    this.#architecture ??= canonicalArchitecture((await engine.info()).architecture);
    const own = this.#architecture;
    if (needed !== own && needed !== SMALLER_ARCHITECTURES[own])
      throw new CodedError('node_unsuitable', `the node is ${own}, but the image is for ${needed}`);
  }

  async #send(image: LocalImage): Promise<void> {
    const sent = await this.#watch((transfer) =>
      sendImage(this.#components.engine, image, transfer),
    );
    if (sent.ok) return;
    const code = /no space left|quota exceeded/i.test(sent.error) ? 'disk_full' : 'runtime_failed';
    if (code === 'disk_full') await image.removeSuperseded?.(); // for the next attempt
    const problem = sent.error.replace(/:?\n.*/s, ''); // Podman adds a line for each format
    throw new CodedError(code, `the engine cannot store the image (${problem})`);
  }

  /** The temporary name of a pull from loopback would keep damaged layers in use. */
  async #removeInterruptedPulls(): Promise<void> {
    const { engine, images } = this.#components;
    const interrupted = await images.unsynced.listInterrupted();
    if (interrupted.size === 0) return;
    for (const name of (await engine.images.listNames()).filter(isDeliveredName)) {
      const final = deliveredNameOf(parseImageReference(name).version);
      if (name !== final && interrupted.has(final)) await engine.images.remove(name);
    }
  }

  /**
   * Aborts a transfer that makes no progress. A stalled or broken stream is returned as a refusal.
   */
  async #watch<T>(
    run: (transfer: ImageTransfer) => Promise<Result<T, string>>,
  ): Promise<Result<T, string>> {
    const { clock } = this.#components;
    const stalled = new AbortController();
    const startTimer = () => clock.startTimer(limits.imagePullIdleMs, () => stalled.abort());
    let cancelTimer = startTimer();
    const onProgress = () => {
      cancelTimer();
      cancelTimer = startTimer();
    };
    try {
      return await run({ onProgress, signal: stalled.signal });
    } catch (error) {
      if (stalled.signal.aborted)
        return refused(`no progress for ${formatDuration(limits.imagePullIdleMs)}`);
      if (error instanceof CodedError) throw error;
      throw new CodedError('unavailable', 'the container engine aborted the transfer', [], error);
    } finally {
      cancelTimer();
    }
  }
}

async function unlessStopped(work: Promise<unknown>, signal: AbortSignal): Promise<void> {
  const aborted = new Promise<never>((_, reject) => {
    const abort = () =>
      reject(new CodedError('unavailable', 'the instance was stopped before its image arrived'));
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
  });
  await Promise.race([work, aborted]);
}

function pullFailure(image: string, login: ImageLogin | null, message: string): CodedError {
  if (LOGIN_REFUSED.test(message)) {
    const advice = login === null ? 'check its name, or set imageLogin' : 'check its imageLogin';
    return new CodedError('image_refused', `${image}: ${advice} (${message})`);
  }
  const code = IMAGE_UNKNOWN.test(message) ? 'image_not_found' : 'image_unavailable';
  return new CodedError(code, `${image} (${message})`);
}

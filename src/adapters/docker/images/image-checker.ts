/**
 * Refuses images that contain device files (ADR 0018). The engine unpacks them as root, and only
 * the container's device cgroup prevents them from being opened. A process on the node is outside
 * that cgroup, and a container can pass it the file through /proc/PID/root or as a descriptor.
 *
 *  - docker/no-image-devices: A container starts only if its image has no device file besides the
 *    standard ones.
 */
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { readTar, segmentsOf, type TarHeader } from '../../../formats/tar.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import { readRefusal, succeeded } from '../engine/engine-http.ts';
import type { InspectedContainer } from '../engine/engine-schemas.ts';
import { helperConfig } from '../helper-config.ts';

/**
 * Harmless devices that any user may open. Base images and chroots contain them in a `dev` folder.
 */
const STANDARD_DEVICES = new Map([
  ['dev/null', 'c 1:3'],
  ['dev/zero', 'c 1:5'],
  ['dev/full', 'c 1:7'],
  ['dev/random', 'c 1:8'],
  ['dev/urandom', 'c 1:9'],
  ['dev/tty', 'c 5:0'],
  ['dev/ptmx', 'c 5:2'],
]);
/**
 * The console device that debootstrap adds to images. It is harmless, because Docker replaces it
 * with an empty file and Podman mounts over it.
 */
const CONSOLE = { path: 'dev/console', device: 'c 5:1' };
/**
 * The whiteout device, which marks a deleted file in an overlay file system. It is harmless because
 * it has no driver.
 */
const WHITEOUT = 'c 0:0';

export class ImageChecker {
  readonly #engine: EngineApi;
  /** The problem found in each checked image, by image id, or null if the image is safe. */
  readonly #problems = new Map<string, string | null>();
  readonly #queue = new KeyedQueue();

  constructor(engine: EngineApi) {
    this.#engine = engine;
  }

  /**
   * Checks an image by scanning the files of one of its containers that has never run. Each image
   * is scanned only once. Rejects with `runtime_failed` if the image is unsafe.
   */
  async checkContainer({ Id, Image }: InspectedContainer, signal: AbortSignal): Promise<void> {
    await this.#queue.run(Image, async () => {
      if (!this.#problems.has(Image)) {
        const problem = await this.#scan(Id, signal);
        if (this.#problems.size >= limits.checkedImages) this.#problems.clear();
        this.#problems.set(Image, problem);
      }
      this.#refuseIfUnsafe(Image);
    });
  }

  /**
   * Like `checkContainer`, but takes an image id and scans a temporary container named after
   * `container`.
   */
  async checkImage(Image: string, container: string, signal: AbortSignal): Promise<void> {
    if (this.#problems.has(Image)) return this.#refuseIfUnsafe(Image);
    const helper = `${container}-check`;
    await this.#engine.removeContainer(helper); // a crash may have left it behind
    try {
      await this.#engine.createContainer(helper, helperConfig(Image));
      const created = await this.#engine.inspectContainer(helper);
      if (created !== null) await this.checkContainer(created, signal);
    } finally {
      await this.#engine.removeContainer(helper);
    }
  }

  #refuseIfUnsafe(image: string): void {
    const problem = this.#problems.get(image);
    if (problem) throw new CodedError('runtime_failed', problem);
  }

  async #scan(containerId: string, signal: AbortSignal): Promise<string | null> {
    const response = await this.#engine.calls.stream({
      method: 'GET',
      path: `/containers/${containerId}/export`,
      idleTimeoutMs: limits.engineReplyTimeoutMs,
      signal,
    });
    try {
      if (response.statusCode !== 200) succeeded(await readRefusal(response));
      for await (const entry of readTar(response)) {
        const problem = findFileProblem(entry);
        if (problem !== null) return problem;
      }
      return null;
    } catch (error) {
      signal.throwIfAborted();
      const reason = error instanceof Error ? error.message : String(error);
      throw new CodedError('runtime_failed', `cannot check the image: ${reason}`, [], error);
    } finally {
      response.destroy();
    }
  }
}

function findFileProblem({ path, kind, target, device }: TarHeader): string | null {
  const segments = segmentsOf(path);
  const name = segments.join('/');
  const shown = JSON.stringify(`/${name.slice(0, 100)}`);
  // Treat a very long path as unsafe, because the engine's export silently omits files whose paths
  // exceed the kernel's limit.
  if (Buffer.byteLength(path) > limits.imagePathBytes)
    return `the image has a path of more than ${limits.imagePathBytes} bytes, which begins with ${shown}; remove it from the image`;
  const isAllowed =
    device === undefined
      ? kind !== 'hardlink' || segmentsOf(target).join('/') !== CONSOLE.path
      : device === WHITEOUT ||
        device === STANDARD_DEVICES.get(segments.slice(-2).join('/')) ||
        (device === CONSOLE.device && name === CONSOLE.path);
  return isAllowed
    ? null
    : `the image contains the device file ${shown}; remove it from the image, and use spec.devices if the container needs a device`;
}

/**
 * Creates the containers of instances, and decides when an image is pulled.
 *
 *  - docker/restart-without-registry: An instance that has a container restarts without a registry.
 *    A new instance starts with the node's local image if the registry does not respond.
 *  - docker/pull-needs-permission: The engine contacts a spec's registry only with `directPull`,
 *    which is host access. A hostile registry could name another team's layers by their hashes,
 *    and the engine would use its own copies.
 *  - docker/delivered-images-hidden: For a spec without `imageDigest`, an image that the engine has
 *    only by delivery is missing, whichever name, id or prefix the spec uses.
 */

import { CodedError } from '../../core/model/errors.ts';
import { parseImageReference } from '../../core/model/spec/image-name.ts';
import type { ImageVolumes } from '../shared/containers/image-volumes.ts';
import { type ContainerConfig, fingerprintOf, type ImageRequest } from './container-config.ts';
import type { ContainerInstance, ContainerInstances } from './container-instances.ts';
import type { CreateOutcome } from './engine/engine-api.ts';
import type { InspectedContainer, InspectedImage } from './engine/engine-schemas.ts';
import { deliveredNameOf, isDeliveredName } from './images/delivered-names.ts';
import type { ImageChecker } from './images/image-checker.ts';
import type { ImageTransfers, ImageTransfersComponents } from './images/image-transfers.ts';

interface ContainerCreatorComponents extends ImageTransfersComponents {
  readonly imageVolumes: ImageVolumes;
  readonly keepOutput: (id: string) => Promise<void>;
}

/**
 * The outcome of creating a container, with the configuration that was sent to the engine,
 * including the mounts for the image's volumes.
 */
type Creation = CreateOutcome & { readonly config: ContainerConfig; readonly imageId?: string };

export class ContainerCreator {
  readonly #components: ContainerCreatorComponents;
  readonly #instances: ContainerInstances;
  #transfers: Promise<ImageTransfers> | null = null;
  #checker: Promise<ImageChecker> | null = null;

  constructor(components: ContainerCreatorComponents, instances: ContainerInstances) {
    this.#components = components;
    this.#instances = instances;
  }

  /**
   * Returns a container with this configuration. If the instance already has a running container,
   * returns that one regardless of its configuration.
   */
  async create(
    id: string,
    name: string,
    config: ContainerConfig,
    signal: AbortSignal,
  ): Promise<ContainerInstance> {
    const { engine, images } = this.#components;
    const image = await this.#prepareImage(name, config.image, signal);
    for (;;) {
      const outcome = await this.#createOrPull(id, name, image, config, signal);
      if (outcome.kind === 'created') {
        void images.noteUse(image); // the start does not wait for it
        const created = await engine.inspectContainer(outcome.containerId);
        if (created === null) continue;
        // The name may have come to mean another image since it was checked.
        if (created.Image !== outcome.imageId && !(await this.#find(created.Image, config.image))) {
          await engine.removeContainer(created.Id);
          throw new CodedError('image_not_found', image);
        }
        await this.#removeIfDifferent(outcome.config, created);
        await this.#removeIfUnsafe(created, signal);
        return this.#instances.add(id, outcome.containerId, config);
      }
      const present = await engine.inspectContainer(name);
      if (present === null) continue;
      // Check the image of a container that never started, because the node may have lost power
      // between creating the container and checking its image.
      if (present.State.Status === 'created') await this.#removeIfUnsafe(present, signal);
      const fingerprint = fingerprintOf(present.Config.Labels);
      const adopted = await this.#instances.adopt(id, present.Id, present.Config.Labels);
      if (adopted.phase === 'running') return adopted;
      // The node may have lost power between creating this container and inspecting it.
      const isSame = fingerprint === config.fingerprint && present.State.Status !== 'dead';
      const isSameImage = present.Image === outcome.imageId || present.State.Status !== 'created';
      if (isSame && isSameImage && (await this.#compare(outcome.config, present)).length === 0)
        return adopted;
      await this.#components.keepOutput(id);
      this.#instances.delete(id);
      await engine.removeContainer(present.Id);
    }
  }

  /**
   * Removes the container and throws `runtime_failed` if it differs from what `config` requested
   * (docker/inspect-before-start).
   */
  async #removeIfDifferent(config: ContainerConfig, created: InspectedContainer): Promise<void> {
    const differences = await this.#compare(config, created);
    if (differences.length === 0) return;
    await this.#components.engine.removeContainer(created.Id);
    throw new CodedError(
      'runtime_failed',
      `the engine created a container that differs from the request, so it was not started: ${differences.join('; ')}`,
    );
  }

  /**
   * Checks the image of a new container. If the check fails, removes the container and throws
   * (docker/no-image-devices).
   */
  async #removeIfUnsafe(container: InspectedContainer, signal: AbortSignal): Promise<void> {
    try {
      await (await this.#openChecker()).checkContainer(container, signal);
    } catch (error) {
      await this.#components.engine.removeContainer(container.Id);
      throw error;
    }
  }

  async #compare({ body }: ContainerConfig, container: InspectedContainer): Promise<string[]> {
    const { findDifferences, hasUnwantedSystemdMode } = await import('./container-inspection.ts');
    const { isPodman } = await this.#components.engine.version();
    const differences = findDifferences(body, container, isPodman);
    if (isPodman && (await hasUnwantedSystemdMode(this.#components.engine, container.Id)))
      differences.push(
        'Podman gives /sbin/init and systemd write access to control groups, so start the program from a script',
      );
    return differences;
  }

  /**
   * Fetches and checks the image as `create` would, without creating an instance. Returns null if
   * the image has disappeared since it was fetched.
   */
  async fetchImage(
    name: string,
    request: ImageRequest,
    signal: AbortSignal,
  ): Promise<InspectedImage | null> {
    const find = (image: string) => this.#find(image, request);
    const image = await this.#prepareImage(name, request, signal);
    const { digest } = parseImageReference(image);
    const found = (await find(image)) ?? (digest ? await find(digest) : null);
    if (!found) await this.#pullMissing(request, signal);
    const fetched = found ?? (await find(image));
    if (fetched) await this.#refuseHostVariables(fetched);
    if (fetched) await (await this.#openChecker()).checkImage(fetched.Id, name, signal);
    this.#components.images.staged.set(name, image);
    return fetched;
  }

  /** Call this when the instance that owned this container has been removed. */
  forget(name: string): void {
    this.#components.images.staged.delete(name);
  }

  /**
   * Stores a delivered image, or refreshes an image that the node already has. Returns the name to
   * use.
   */
  async #prepareImage(name: string, request: ImageRequest, signal: AbortSignal): Promise<string> {
    const { delivered, name: image, onWarning } = request;
    if (delivered) {
      await this.#pullMissing(request, signal);
      return deliveredNameOf(delivered.config.sha256);
    }
    if (await this.#components.images.unsynced.find(image))
      await (await this.#openTransfers()).recover(image, signal);
    if (!(await this.#needsRenewal(name, request))) return image;
    try {
      await this.#pull(request, signal);
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'image_unavailable') throw error;
      onWarning?.(`using the image cached on the node. ${error.message}`);
    }
    return image;
  }

  /**
   * Whether an image that the node already has should be pulled again. By default only `latest` is,
   * unless a user put that image on the node.
   */
  async #needsRenewal(container: string, image: ImageRequest): Promise<boolean> {
    const { engine, images } = this.#components;
    if (!image.mayPull || images.staged.get(container) === image.name) return false;
    const isLatest = parseImageReference(image.name).version === 'latest';
    if (image.pullPolicy === undefined ? !isLatest : image.pullPolicy !== 'always') return false;
    const present = await engine.images.inspect(image.name);
    if (present === null || (await engine.inspectContainer(container)) !== null) return false;
    return image.pullPolicy === 'always' || (await images.all()).get(image.name)?.id === present.Id;
  }

  async #createOrPull(
    id: string,
    name: string,
    image: string,
    config: ContainerConfig,
    signal: AbortSignal,
  ): Promise<Exclude<Creation, { kind: 'no_image' }>> {
    const create = async (Image: string): Promise<Creation> => {
      const found = await this.#find(Image, config.image);
      if (found === null) return { kind: 'no_image', message: 'no such image', config };
      await this.#refuseHostVariables(found);
      const { hostMounts } = config.volumes;
      if (hostMounts.length > 0) {
        const { requireHostPaths } = await import('./container-staging.ts');
        const check = { container: name, image: found.Id };
        await requireHostPaths(this.#components.engine, check, hostMounts);
      }
      const complete = await this.#withVolumes(config, found, { id, container: name });
      const body = { ...complete.body, Image };
      return {
        ...(await this.#components.engine.createContainer(name, body)),
        config: complete,
        imageId: found.Id,
      };
    };
    const first = await create(image);
    if (first.kind !== 'no_image') return first;
    // An image that was loaded from an archive has lost its registry's digest, but its id is a
    // digest too.
    const { digest } = parseImageReference(image);
    const byId = digest === null ? first : await create(digest);
    if (byId.kind !== 'no_image') return byId;
    await this.#pullMissing(config.image, signal);
    const second = await create(image);
    if (second.kind === 'no_image')
      throw new CodedError('image_not_found', `${image} (${second.message})`);
    return second;
  }

  /** Podman fills an entry without a value, such as `*`, from its own environment. */
  async #refuseHostVariables({ Config }: InspectedImage): Promise<void> {
    const entry = Config?.Env?.find((one) => !one.includes('='));
    if (entry === undefined || !(await this.#components.engine.version()).isPodman) return;
    const what = `the image's variable ${JSON.stringify(entry.slice(0, 64))} has no value`;
    throw new CodedError('runtime_failed', `${what}; set one with ENV, or remove the variable`);
  }

  /** Returns null if the image is missing or hidden (docker/delivered-images-hidden). */
  async #find(name: string, { delivered }: ImageRequest): Promise<InspectedImage | null> {
    const { engine, images } = this.#components;
    const found = await engine.images.inspect(name);
    if (found === null || delivered) return found;
    const names = [...(found.RepoTags ?? []), ...(found.RepoDigests ?? [])];
    if (names.length > 0) return names.every(isDeliveredName) ? null : found;
    // An engine stores an image before it names it.
    const own = deliveredNameOf(found.Id);
    return (await images.unsynced.find(own)) || (await images.all()).has(own) ? null : found;
  }

  /** Returns the configuration with mounts for the image's volumes. */
  async #withVolumes(
    config: ContainerConfig,
    image: InspectedImage,
    request: { readonly id: string; readonly container: string },
  ): Promise<ContainerConfig> {
    const { declared, placeImageVolumes } = config.volumes;
    if (declared.length === 0 && !placeImageVolumes) return config;
    if (declared.length === 0 && !image.Config?.Volumes) return config;
    const { withPreparedVolumes } = await import('./container-volumes.ts');
    return await withPreparedVolumes(this.#components, config, image, request);
  }

  async #pullMissing(image: ImageRequest, signal: AbortSignal): Promise<void> {
    if (image.delivered)
      return await (await this.#openTransfers()).deliver(image.delivered, signal);
    if (image.pullPolicy === 'never')
      throw new CodedError(
        'node_unsuitable',
        `image ${image.name} is not on the node, and imagePullPolicy is never`,
      );
    if (!image.mayPull)
      throw new CodedError(
        'image_not_found',
        `${image.name} is not on the node; push it and apply again, or set directPull`,
      );
    await this.#pull(image, signal);
  }

  async #pull(image: ImageRequest, signal: AbortSignal): Promise<void> {
    image.onProgress?.(`pulling ${image.name}`);
    await (await this.#openTransfers()).pull(image.name, image.login, signal);
  }

  #openChecker(): Promise<ImageChecker> {
    this.#checker ??= import('./images/image-checker.ts').then(
      ({ ImageChecker }) => new ImageChecker(this.#components.engine),
    );
    return this.#checker;
  }

  #openTransfers(): Promise<ImageTransfers> {
    this.#transfers ??= import('./images/image-transfers.ts').then(
      ({ ImageTransfers }) => new ImageTransfers(this.#components),
    );
    return this.#transfers;
  }
}

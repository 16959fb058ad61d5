/** Prepares what the OCI runtime needs for a start: root, volumes, network and bundle. */

import { createHash } from 'node:crypto';
import { closeSync, writeFileSync } from 'node:fs';
import { chmod, mkdir } from 'node:fs/promises';
import { hostname as nodeHostname } from 'node:os';
import { dirname, join } from 'node:path';
import { assert } from '../../core/base/assert.ts';
import { engineFeaturesOf } from '../../core/model/engine-features.ts';
import { CodedError } from '../../core/model/errors.ts';
import { requirePath } from '../../core/model/spec/paths.ts';
import { replaceOrOverwriteSync } from '../../io/replace-file.ts';
import { syncFileSystem } from '../../io/sync-files.ts';
import type { StageRequest, StartRequest } from '../../ports/runtime.ts';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import {
  bindMount,
  DEVICE_GROUP,
  isVisible,
  listUncoveredVolumes,
  missingSource,
  mountsOf,
  volumeRequestOf,
} from '../shared/containers/container-mounts.ts';
import {
  type ContainerSpec,
  requireValidOptions,
} from '../shared/containers/container-settings.ts';
import { mountSubpaths } from '../shared/containers/container-subpaths.ts';
import { folderNameOf, type ImageVolumes } from '../shared/containers/image-volumes.ts';
import { MountedFiles } from '../shared/containers/mounted-files.ts';
import {
  checkPaths,
  prepareVolumes,
  uncoveredPaths,
  type VolumeBackend,
} from '../shared/containers/prepare-volumes.ts';
import { fillVolume } from '../shared/containers/volume-filler.ts';
import type { DiskReserve } from '../shared/disk-reserve.ts';
import { bundleConfigOf, capabilitiesOf, formatConfig, requireInit } from './bundle-config.ts';
import { findDevices } from './bundle-devices.ts';
import type { ContainerCgroups } from './container-cgroups.ts';
import { type ContainerFolders, runTool, type StoredContainer } from './container-folders.ts';
import { ContainerRoot } from './container-root.ts';
import { healthPlanOf } from './health-watch.ts';
import {
  type ImageSettings,
  programOf,
  readImageSettings,
  stopSignalOf,
} from './image-settings.ts';
import type { LayerStore } from './layers/layer-store.ts';
import { detectOci, findOciProgram } from './machine-support.ts';
import { withMountHook } from './mount-hook.ts';
import type { NetworkProvider } from './networks/network-provider.ts';
import { addDockerFiles, copyFromRoot } from './root-files.ts';

export interface ContainerPreparerComponents {
  readonly cgroups: ContainerCgroups;
  readonly imageVolumes: ImageVolumes;
  readonly layers: LayerStore;
  readonly networks: NetworkProvider;
  /** Null for tasks, which never restart. */
  readonly reserve: Pick<DiskReserve, 'freeUpSpace' | 'refill'> | null;
}

export class ContainerPreparer {
  readonly #components: ContainerPreparerComponents;

  constructor(components: ContainerPreparerComponents) {
    this.#components = components;
  }

  async stage(request: StageRequest): Promise<void> {
    const { image, settings, spec } = await checkRequest(request);
    const imagePaths = listUncoveredVolumes(Object.keys(settings.Volumes ?? {}), spec);
    if (imagePaths.length > 0) await request.checkImageVolumes?.(imagePaths);
    await requireHostPaths(spec.mounts.filter(({ create }) => !create));
    findDevices(spec);
    await this.#components.networks.stage(request);
    await this.#components.layers.unpack(image, null);
  }

  /** If this rejects, the caller detaches the network and removes the bundle. */
  async prepare(request: StartRequest, folders: ContainerFolders) {
    const { cgroups, networks } = this.#components;
    const { image, ociProgram, settings, spec, stopSignal, capabilities } =
      await checkRequest(request);
    await requireHostPaths(spec.mounts);
    request.devices?.allow(DEVICE_GROUP);
    const devices = findDevices(spec, request.devices?.list);
    const layers = await this.#components.layers.unpack(image, dirname(folders.writable));
    const steps = [
      networks.attach(request, hostnameOf(spec, folders.name)),
      this.#mountRoot(folders, layers).then(() =>
        this.#prepareMounts(request, spec, settings, folders, layers),
      ),
    ] as const;
    await Promise.allSettled(steps); // neither may still be running during the caller's clean-up
    const [network, { imageVolumes, mounts }] = await Promise.all(steps);
    const root = new ContainerRoot(folders.root);
    const program = programOf(request, spec, settings, root, network.hostname);
    closeSync(root.openFolder(program.cwd).fd);
    addDockerFiles(root);
    const state: StoredContainer = {
      program: ociProgram,
      layers,
      mounts,
      imageVolumes,
      health: healthPlanOf(spec.health.engine, settings),
      stopSignal,
      workingDir: program.cwd,
      isReadOnly: spec.readOnlyRoot === true,
      isRoot: program.user.uid === 0 && capabilities.includes('DAC_OVERRIDE'),
    };
    folders.writeState(state);
    folders.createBundle();
    const hostnameFile = join(folders.writable, 'hostname'); // in /run, the container could fill it
    replaceOrOverwriteSync(hostnameFile, `${network.hostname}\n`, { mode: 0o644 });
    const config = bundleConfigOf({
      spec,
      program,
      devices,
      network,
      mounts,
      hostnameFile,
      root: folders.root,
      cgroupsPath: cgroups.pathOf(request.assignment.id),
      resources: cgroups.resourcesOf(spec),
    });
    const cwd = new ContainerRoot(folders.root, mounts).resolve(program.cwd);
    const text = formatConfig(withMountHook(config, folders.bundle, cwd));
    writeFileSync(join(folders.bundle, 'config.json'), text);
    return { config, endpoints: network.endpoints, spec, state };
  }

  /**
   * A mount needs a few blocks. On a full disk, whatever has filled the disk also takes the blocks
   * of the previous mount, so a container that has run before draws on the reserve (ADR 0039).
   */
  async #mountRoot(folders: ContainerFolders, layers: readonly string[]): Promise<void> {
    const { reserve } = this.#components;
    await reserve?.refill();
    if (folders.readState()) await reserve?.freeUpSpace(0);
    await folders.remount(layers);
  }

  async #prepareMounts(
    request: StartRequest,
    spec: ContainerSpec,
    { Volumes }: ImageSettings,
    folders: ContainerFolders,
    layers: readonly string[],
  ) {
    const files = new MountedFiles(folders.files, spec.files, request.secrets).provide();
    const declared = mountsOf(request, spec, files, folders.name);
    const wanted = volumeRequestOf(request, spec, declared);
    const paths = uncoveredPaths(Object.keys(Volumes ?? {}), wanted);
    const backend: VolumeBackend = {
      imageVolumes: this.#components.imageVolumes,
      copyFromImage: (volume) => folders.withImage(layers, (image) => copyFromRoot(image, volume)),
      mountSubpaths: (parts) => mountSubpaths(folders.name, parts),
    };
    const claimed = await prepareVolumes(backend, wanted, request.assignment.id, paths);
    const volumes = claimed?.volumes ?? (await createTemporaryVolumes(folders, paths, backend));
    const added = volumes.map(({ path, source }) => bindMount(source, path, false));
    return { imageVolumes: claimed?.folder, mounts: [...declared, ...added] };
  }
}

/** Makes the checks that staging and starting have in common. */
async function checkRequest({ assignment: { spec }, image }: StageRequest) {
  assert(spec.runtime === 'container', `a ${spec.runtime} given to the container runtime`);
  const features = engineFeaturesOf(spec);
  if (features.length > 0)
    throw new CodedError(
      'node_unsuitable',
      `the node uses no container engine, which is needed for ${features.join(', ')}`,
    );
  if (!image) throw new CodedError('image_unavailable', `${spec.image} is not on the node`);
  const ociProgram = findOciProgram();
  if (!ociProgram) throw new CodedError('runtime_missing', detectOci().detail);
  requireValidOptions(spec);
  if (spec.init) requireInit();
  const settings = await readImageSettings(image);
  const [capabilities, stopSignal] = [capabilitiesOf(spec, false), stopSignalOf(spec, settings)];
  return { capabilities, image, ociProgram, settings, spec, stopSignal };
}

/** Some programs expect Docker's default of twelve hexadecimal digits. */
function hostnameOf({ hostname, hostNetwork, uts }: ContainerSpec, name: string): string {
  if (hostname) return hostname;
  return hostNetwork || uts
    ? nodeHostname()
    : createHash('sha256').update(name).digest('hex').slice(0, 12);
}

async function requireHostPaths(mounts: ContainerSpec['mounts']): Promise<void> {
  for (const { create, source } of mounts) {
    const path = requirePath(source, 'host');
    if (await isVisible(path)) continue;
    if (!create) throw missingSource(source);
    // In a process of its own, because a hanging network file system would block an I/O thread.
    await runTool('mkdir', ['-p', '-m', '755', path]);
    await syncFileSystem(path); // a folder that a power cut has undone would count as lost
  }
}

/** The `VOLUME`s of a task, which are deleted with it. */
async function createTemporaryVolumes(
  { writable }: ContainerFolders,
  paths: readonly string[],
  backend: VolumeBackend,
): Promise<PlacedVolume[]> {
  checkPaths(paths);
  const volumes = paths.map((path) => ({ path, source: join(writable, folderNameOf(path)) }));
  for (const volume of volumes) {
    if (await mkdir(volume.source, { recursive: true })) await chmod(volume.source, 0o777);
    await fillVolume(volume, backend);
  }
  return volumes;
}

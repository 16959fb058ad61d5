/**
 * Builds the POST /containers/create request for an instance's container: its name, labels, limits
 * and ports.
 */

import { createHash } from 'node:crypto';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { extensible } from '../../core/model/compatibility.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type Endpoint, endpointOf, endpointSchema } from '../../core/model/messages/messages.ts';
import type { ImagePullPolicy } from '../../core/model/spec/container.ts';
import { IMAGE_NAME_HINT, isImageName } from '../../core/model/spec/image-name.ts';
import { requirePath } from '../../core/model/spec/paths.ts';
import { type ImageLogin, isForProgram } from '../../core/model/spec/secrets.ts';
import type { Device } from '../../ports/devices.ts';
import type { SharedSubnet } from '../../ports/network-rules.ts';
import type { FoundInstance, StageRequest, StartRequest } from '../../ports/runtime.ts';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import {
  type BindMount,
  DEVICE_GROUP,
  type DevicePath,
  devicePathsOf,
  mountsOf,
  tmpfsOf,
  type VolumeRequest,
  volumeRequestOf,
} from '../shared/containers/container-mounts.ts';
import {
  type ContainerSpec,
  containerName,
  droppedCapabilities,
  environmentOf,
  type MappedPort,
  publishedPortsOf,
  requireValidOptions,
  withoutForwarding,
  wordsOf,
} from '../shared/containers/container-settings.ts';
import { hostAddressesOf } from '../shared/networks/network-members.ts';
import { healthcheckOf } from './container-health.ts';
import { configOptionsOf, hostOptionsOf, limitsOf, sorted } from './container-options.ts';
import type { EngineInfo } from './engine/engine-api.ts';

export const NODE_LABEL = 'tendril.node';
export const INSTANCE_LABEL = 'tendril.instance';
export const SERVICE_LABEL = 'tendril.service';
/** The label that stores `StartRequest.note`, so that the note survives a restart of tendril. */
const NOTE_LABEL = 'tendril.note';
const ENDPOINTS_LABEL = 'tendril.endpoints';
/** The label that names the host folder in which the data of the image's `VOLUME`s is stored. */
export const IMAGE_VOLUMES_LABEL = 'tendril.image-volumes';
/** A container whose fingerprint has changed is replaced instead of restarted. */
const FINGERPRINT_LABEL = 'tendril.fingerprint';

export type ContainerLabels = Readonly<Record<string, string>> | null;

export interface ContainerConfig {
  readonly body: {
    readonly Image: string;
    readonly Labels: Readonly<Record<string, string>>;
    readonly HostConfig: { readonly Mounts: readonly BindMount[] };
  };
  readonly fingerprint: string;
  readonly endpoints: readonly Endpoint[];
  readonly image: ImageRequest;
  readonly volumes: VolumeRequest;
}

/** How a container is connected to the engine's networks. */
export interface NetworkAttachment {
  /** The engine's `NetworkMode`. Undefined for the default bridge and for the node's network. */
  readonly mode?: string | undefined;
  /** The container is created on the first of these networks. */
  readonly networks: readonly {
    readonly id: string;
    readonly name: string;
    readonly endpoint: object;
  }[];
  readonly labels: Readonly<Record<string, string>>;
  /** Set if the container joins networks. */
  readonly subnets?: readonly SharedSubnet[] | undefined;
}

/** Where the image of a container comes from. */
export interface ImageRequest extends Pick<StartRequest, 'onProgress' | 'onWarning'> {
  readonly name: string;
  /** docker/pull-needs-permission */
  readonly mayPull: boolean;
  readonly pullPolicy: ImagePullPolicy | undefined;
  readonly login: ImageLogin | null;
  /** If set, the name, the policy and the login have no effect. */
  readonly delivered: StartRequest['image'];
}

export function containerConfig(
  node: string,
  request: StartRequest,
  spec: ContainerSpec,
  engine: EngineInfo,
  files: readonly BindMount[] = [],
  hasSourceFilter = false,
): ContainerConfig {
  requireValidOptions(spec);
  const { assignment, secrets, address } = request;
  const image = imageRequestOf(request, spec);
  const extraHosts = (spec.extraHosts ?? []).map((host) => [host.name, host.address]);
  const hosts = [...extraHosts, ...Object.entries(request.network?.hosts ?? {})];
  const ports = publishedPortsOf(request);
  const forwarded = spec.hostNetwork ? [] : ports;
  const endpoints = ports.map((port) =>
    endpointOf(port, { address: port.hostAddress ?? address, port: port.host }),
  );
  const env = environmentOf(request, spec);
  const body = {
    Image: spec.image,
    // An empty string clears the image's entrypoint, but an empty list does not.
    ...(spec.entrypoint === undefined ? {} : { Entrypoint: orEmpty(spec.entrypoint) }),
    ...(spec.command === undefined ? {} : { Cmd: spec.command }),
    ...(spec.user === undefined ? {} : { User: spec.user }),
    ...(spec.workingDir === undefined ? {} : { WorkingDir: requirePath(spec.workingDir, 'file') }),
    ...configOptionsOf(spec),
    Labels: spec.containerLabels && Object.fromEntries(sorted(spec.containerLabels)),
    Env: wordsOf(env),
    ...healthcheckOf(spec.health.engine),
    ExposedPorts: Object.fromEntries(forwarded.map(({ inside }) => [inside, {}])),
    HostConfig: {
      PortBindings: bindings(forwarded, engine),
      ...(hosts.length === 0 ? {} : { ExtraHosts: hosts.map((entry) => entry.join(':')) }),
      Mounts: mountsOf(request, spec, files, containerName(node, assignment.id)),
      ...devicesOf(spec.devices, request.devices?.list, spec.groupAdd),
      ...hostAccessOf(spec),
      ...hostOptionsOf(withoutForwarding(spec), engine),
      ...limitsOf(spec, engine),
      OomScoreAdj: spec.oomScoreAdjust,
      LogConfig: {
        Type: 'json-file',
        Config: { 'max-size': String(limits.instanceLogBytes), 'max-file': '2' },
      },
      RestartPolicy: { Name: 'no' },
    },
  };
  const fingerprint = createHash('sha256')
    .update(JSON.stringify(body))
    .update(hasSourceFilter ? 'NET_RAW' : '')
    .update(digestsOfVariables(spec))
    .update(image.delivered?.config.sha256 ?? '')
    .digest('hex')
    .slice(0, 32);
  const labels = {
    ...body.Labels,
    [NODE_LABEL]: node,
    [INSTANCE_LABEL]: assignment.id,
    [SERVICE_LABEL]: assignment.service,
    [ENDPOINTS_LABEL]: JSON.stringify(endpoints),
    [FINGERPRINT_LABEL]: fingerprint,
    // Set these even if they are empty, or the container would inherit them from its image.
    [IMAGE_VOLUMES_LABEL]: '',
    [NOTE_LABEL]: request.note ?? '',
  };
  // Dropped capabilities are not in the fingerprint, so that introducing them does not restart
  // existing containers.
  const CapDrop = droppedCapabilities(spec, hasSourceFilter);
  const OomScoreAdj = spec.oomScoreAdjust ?? limits.instanceOomScore;
  const HostConfig = { ...body.HostConfig, CapDrop, OomScoreAdj };
  // Secrets are not in the fingerprint either, because labels are visible to more people than the
  // environment.
  const Env = wordsOf({ ...secrets?.env, ...env });
  const whole = { ...body, Env, HostConfig, Labels: labels };
  const volumes = volumeRequestOf(request, spec, HostConfig.Mounts);
  return { body: whole, fingerprint, endpoints, image, volumes };
}

/**
 * Adds the container's networks. Their ids are part of the fingerprint, because a container cannot
 * start once its network has been removed, even if another one has taken the name.
 */
export function withNetworks(
  config: ContainerConfig,
  { labels, mode, networks }: NetworkAttachment,
): ContainerConfig {
  const { HostConfig, Labels } = config.body;
  if (mode === undefined)
    return { ...config, body: { ...config.body, Labels: { ...Labels, ...labels } } };
  const fingerprint = createHash('sha256')
    .update(JSON.stringify([config.fingerprint, mode, networks]))
    .digest('hex')
    .slice(0, 32);
  const first = networks.slice(0, 1).map(({ endpoint, name }) => [name, endpoint]);
  const body = {
    ...config.body,
    HostConfig: { ...HostConfig, NetworkMode: mode },
    NetworkingConfig: { EndpointsConfig: Object.fromEntries(first) },
    Labels: { ...Labels, ...labels, [FINGERPRINT_LABEL]: fingerprint },
  };
  return { ...config, body, fingerprint };
}

/** Adds the mounts for the `VOLUME`s of the image. They are not part of the fingerprint. */
export function withImageVolumes(
  config: ContainerConfig,
  folder: string,
  volumes: readonly PlacedVolume[],
): ContainerConfig {
  const { HostConfig, Labels } = config.body;
  const added = volumes.map(({ path, source }) => ({
    Type: 'bind',
    Source: source,
    Target: path,
    ReadOnly: false,
  }));
  const body = {
    ...config.body,
    HostConfig: { ...HostConfig, Mounts: [...HostConfig.Mounts, ...added] },
    Labels: { ...Labels, [IMAGE_VOLUMES_LABEL]: folder },
  };
  return { ...config, body };
}

function orEmpty(words: readonly string[]): readonly string[] {
  return words.length === 0 ? [''] : words;
}

export function imageRequestOf(request: StageRequest, spec: ContainerSpec): ImageRequest {
  if (!isImageName(spec.image))
    throw new CodedError('invalid_manifest', `spec.image: expected ${IMAGE_NAME_HINT}`);
  if (spec.imageDigest !== undefined && request.image === undefined)
    throw new CodedError('image_unavailable', `${spec.image} has not been delivered to the node`);
  return {
    name: spec.image,
    mayPull: spec.directPull === true,
    pullPolicy: spec.imagePullPolicy,
    login: request.secrets?.imageLogin ?? null,
    delivered: request.image,
    onProgress: request.onProgress,
    onWarning: request.onWarning,
  };
}

/**
 * Returns the `HostConfig` fields for tmpfs mounts, capabilities and host networking. Fields that
 * the spec does not use are omitted, so that they do not change the container's fingerprint.
 */
function hostAccessOf({ capabilities, hostNetwork, tmpfs }: ContainerSpec): object {
  const folders = tmpfs?.map(tmpfsOf).map(({ options, path }) => [path, options.join()]);
  return {
    ...(folders && { Tmpfs: Object.fromEntries(folders) }),
    ...(capabilities && { CapAdd: capabilities.add, CapDrop: capabilities.drop }),
    ...(hostNetwork && { NetworkMode: 'host' }),
  };
}

/**
 * Joins the digests of the secrets that are passed as environment variables. Empty for a service
 * without secrets, so that its fingerprint does not change.
 */
function digestsOfVariables({ sealed }: ContainerSpec): string {
  const variables = sealed?.used.filter((use) => use.folder === undefined && isForProgram(use));
  return (variables ?? [])
    .map(({ digest, templates }) => (templates ? digest + JSON.stringify(templates) : digest))
    .join();
}

function noteOf(labels: ContainerLabels): Pick<StartRequest, 'note'> {
  const note = labels?.[NOTE_LABEL];
  return note ? { note } : {};
}

export function fingerprintOf(labels: ContainerLabels): string {
  return labels?.[FINGERPRINT_LABEL] ?? '';
}

/**
 * The endpoints that were set when the container was created; none if tendril did not write them.
 */
export function endpointsOf(labels: ContainerLabels): readonly Endpoint[] {
  try {
    const stored: unknown = JSON.parse(labels?.[ENDPOINTS_LABEL] ?? '[]');
    const parsed = z.array(extensible(endpointSchema)).safeParse(stored);
    return parsed.success ? parsed.data : [];
  } catch {
    return [];
  }
}

function bindings(
  ports: readonly MappedPort[],
  { isPodman }: EngineInfo,
): Record<string, { HostIp: string; HostPort: string }[]> {
  // Leave the address empty for Podman, because Podman 4 forwards only packets sent to exactly the
  // given address, even if that is 0.0.0.0.
  const anyAddress = isPodman ? '' : '0.0.0.0';
  const byInside: Record<string, { HostIp: string; HostPort: string }[]> = {};
  for (const { inside, host, hostAddress, reach } of ports) {
    const addresses = hostAddressesOf({ hostAddress, reach }, anyAddress);
    byInside[inside] ??= [];
    byInside[inside].push(...addresses.map((HostIp) => ({ HostIp, HostPort: String(host) })));
  }
  return byInside;
}

export function describeLabels(labels: ContainerLabels): Pick<FoundInstance, 'endpoints' | 'note'> {
  return { endpoints: endpointsOf(labels), ...noteOf(labels) };
}

/**
 * Returns the `HostConfig` fields for the devices in `paths` (the spec's `devices` field) and
 * `reserved` (those the node chose for `resources.devices`), and for the additional `groups`. Empty
 * if there are none, so that the container's fingerprint does not change.
 */
function devicesOf(
  paths: readonly DevicePath[] | undefined,
  reserved: readonly Device[] | undefined,
  groups: readonly (string | number)[] = [],
): object {
  const GroupAdd = [...groups, ...(reserved ? [DEVICE_GROUP] : [])].map(String);
  const membership = GroupAdd.length === 0 ? {} : { GroupAdd };
  if (!paths && !reserved) return membership;
  const DeviceIDs = (reserved ?? []).flatMap(({ nvidiaId }) => nvidiaId ?? []);
  return {
    Devices: devicePathsOf(paths, reserved).map(({ readOnly, source, target = source }) => ({
      PathOnHost: source,
      PathInContainer: target,
      // As in Docker. `m` grants nothing without the capability MKNOD.
      CgroupPermissions: readOnly ? 'r' : 'rwm',
    })),
    ...membership,
    // Like `docker run --gpus`: NVIDIA's toolkit adds the libraries that match the node's driver.
    ...(DeviceIDs.length > 0 && {
      DeviceRequests: [{ Driver: 'nvidia', DeviceIDs, Capabilities: [['gpu']] }],
    }),
  };
}

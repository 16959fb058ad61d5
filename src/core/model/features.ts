/**
 * What this release can do and an earlier one cannot. Nodes announce their features to their
 * parent, and replicas to their group, as build metadata of their version (Semantic Versioning
 * 2.0.0, item 10): `0.1.0+configs`. To releases without features a version is only text.
 *
 * A service that needs a feature is placed only on children that have it. A request that needs one
 * becomes an entry of the log only once all replicas have it: a replica that does not know an entry
 * could not apply it.
 */

import { isTrustedLabel } from './labels.ts';
import type { ClientRequest } from './requests.ts';
import { isImageArchive } from './spec/container.ts';
import { imageLoginOf } from './spec/secrets.ts';
import type { ServiceSpec } from './spec/service.ts';

/** Release 0.1 looks for these by their names. */
const NAMED_FEATURES = [
  'configs',
  'health',
  'releases',
  'places',
  'secrets',
  'users',
  'pool',
  'tasks',
] as const;

/**
 * Release 0.1 refuses a child whose version has more than 64 characters with its features. So later
 * features are announced by their number: `2` means the first two. Add new features at the end.
 */
const COUNTED_FEATURES = ['operations', 'runtimes', 'access', 'scale'] as const;

export const FEATURES = [...NAMED_FEATURES, ...COUNTED_FEATURES] as const;
export type Feature = (typeof FEATURES)[number];

/** The build metadata that announces these features. */
function identifiersOf(features: readonly Feature[]): readonly string[] {
  const names = NAMED_FEATURES.filter((feature) => features.includes(feature));
  const firstMissing = COUNTED_FEATURES.findIndex((feature) => !features.includes(feature));
  const count = firstMissing === -1 ? COUNTED_FEATURES.length : firstMissing;
  return count === 0 ? names : [...names, String(count)];
}

/** Marks a program that may have to give way to its predecessor (ADR 0035). */
const TRIAL = 'trial';

/**
 * The version of a program on trial. It has only the features of `previous`, because that program
 * has to understand the log and the assignments if it returns (UP6).
 */
export function onTrial(version: string, previous: string): string {
  return `${version}+${[TRIAL, ...identifiersOf(commonFeatures([previous]))].join('.')}`;
}

export function isOnTrial(software: string): boolean {
  return software.split('+')[1]?.split('.')[0] === TRIAL;
}

/** What the program with this version may use. */
export function ownFeatures(version: string): readonly Feature[] {
  return isOnTrial(version) ? commonFeatures([version]) : FEATURES;
}

/** What the program announces: its own features, as far as they are among `features`. */
export function withFeatures(version: string, features: readonly Feature[] = FEATURES): string {
  const announced = identifiersOf(ownFeatures(version).filter((own) => features.includes(own)));
  return announced.length === 0
    ? versionOf(version)
    : `${versionOf(version)}+${announced.join('.')}`;
}

/** `software`: a version, with the features that its program has announced. */
export function versionOf(software: string): string {
  return software.split('+', 1)[0] ?? '';
}

export function hasFeature(software: string, feature: Feature): boolean {
  const identifiers = software.split('+')[1]?.split('.') ?? [];
  const counted: readonly Feature[] = COUNTED_FEATURES;
  const position = counted.indexOf(feature);
  return position === -1 ? identifiers.includes(feature) : Number(identifiers.at(-1)) > position;
}

/** What all of these programs can do. */
export function commonFeatures(software: readonly string[]): readonly Feature[] {
  return FEATURES.filter((feature) => software.every((one) => hasFeature(one, feature)));
}

/** What a child needs to run instances of the service. */
export function featuresFor(spec: ServiceSpec): readonly Feature[] {
  const { artifacts, blobs, files, health, objects, ports, replicas, sealed, secrets } = spec;
  const features: Feature[] = [];
  if (sealed || secrets.length > 0 || imageLoginOf(spec) !== undefined) features.push('secrets');
  if (Object.keys(health).length > 0) features.push('health');
  if (files.length > 0) features.push('configs');
  if (typeof replicas === 'string') features.push('places');
  if (spec.selfOrganising) features.push('users');
  // They came with the same release.
  const lists = [artifacts, objects, spec.publish, spec.uses, spec.volumes];
  const isOfTasks = lists.some((used) => used.length > 0);
  const isClosed = ports.some(({ reach }) => reach !== 'network');
  const isNew = isClosed || isOfTasks || startsDifferently(spec);
  if (blobs || isNew) features.push('tasks');
  if (hasNewContainerFields(spec) || blobs?.some(isImageArchive)) features.push('operations');
  if (needsRuntimesFeature(spec)) features.push('runtimes');
  if (spec.namespace !== undefined || usesOtherNamespace(spec)) features.push('access');
  return features;
}

/** `spec`: of a service or a task in `default`, where only the names of others have a namespace. */
function usesOtherNamespace({ objects, uses }: ServiceSpec): boolean {
  return (
    uses.some(({ service }) => service.includes('.')) ||
    objects.some(({ keys }) => keys.includes(':'))
  );
}

/** Older replicas would drop the list. */
function isShared(value: unknown): boolean {
  return (
    typeof value === 'object' && value !== null && Reflect.get(value, 'sharedWith') !== undefined
  );
}

/** Whether it is a container with another entrypoint or user than that of its image. */
function startsDifferently(spec: ServiceSpec): boolean {
  return spec.runtime === 'container' && (spec.entrypoint ?? spec.user) !== undefined;
}

const NEW_CONTAINER_FIELDS = [
  ...['imageArchive', 'imagePullPolicy'],
  ...['capabilities', 'devices', 'hostNetwork', 'tmpfs'],
];

/** `spec`: of a service or of any other resource, such as a task. */
function hasNewContainerFields(spec: unknown): boolean {
  if (typeof spec !== 'object' || spec === null) return false;
  return NEW_CONTAINER_FIELDS.some((field) => Reflect.get(spec, field) !== undefined);
}

/** All releases know these. */
const FIRST_RUNTIMES: readonly unknown[] = ['process', 'python', 'container'];

/** `spec`: of a service or of any other resource, such as a task. */
function needsRuntimesFeature(spec: unknown): boolean {
  if (typeof spec !== 'object' || spec === null) return false;
  if (!('runtime' in spec)) return 'variants' in spec;
  const { resources } = spec as Partial<ServiceSpec>;
  return !FIRST_RUNTIMES.includes(spec.runtime) || resources?.devices !== undefined;
}

const FEATURE_OF_KIND: Readonly<Record<string, Feature>> = {
  User: 'access',
  Role: 'access',
  RoleBinding: 'access',
  // These four came with the same release.
  Alert: 'pool',
  CleanupPolicy: 'pool',
  ScalingPolicy: 'pool',
  Topology: 'pool',
  Secret: 'secrets',
  // So did these three.
  Artifact: 'tasks',
  Task: 'tasks',
  Queue: 'tasks',
  Namespace: 'access',
};

/** Configs and secrets that nodes get as files came with the same release as tasks. */
export const FEATURE_OF_NODE_CONTENTS = 'tasks';

/** Whether it is a config or a secret for nodes. */
function isForNodes(spec: unknown): boolean {
  return typeof spec === 'object' && spec !== null && 'nodes' in spec;
}

/** What all replicas need to apply the request. */
export function featuresForRequest(request: ClientRequest): readonly Feature[] {
  switch (request.type) {
    case 'applyResource': {
      const feature = FEATURE_OF_KIND[request.kind] ?? 'configs';
      if (isShared(request.spec)) return [feature, 'access'];
      if (needsRuntimesFeature(request.spec)) return [feature, 'runtimes'];
      if (hasNewContainerFields(request.spec)) return [feature, 'operations'];
      return isForNodes(request.spec) ? [feature, FEATURE_OF_NODE_CONTENTS] : [feature];
    }
    case 'deleteResource':
      return [FEATURE_OF_KIND[request.kind] ?? 'configs'];
    case 'rollbackService':
    case 'restartService':
    case 'promoteService':
      return ['releases'];
    case 'recordAction':
      return ['access'];
    case 'wakeService':
      return ['users'];
    case 'submitRuns': {
      if (request.works.some(({ program }) => needsRuntimesFeature(program)))
        return ['tasks', 'runtimes'];
      const isNew = request.works.some(({ program }) => hasNewContainerFields(program));
      return isNew ? ['tasks', 'operations'] : ['tasks'];
    }
    case 'setObjects':
      return request.objects.some(isShared) ? ['tasks', 'access'] : ['tasks'];
    case 'cancelRun':
    case 'deleteObjects':
    case 'deleteVolume':
      return ['tasks'];
    case 'migrateInstance':
      return request.live ? ['runtimes'] : [];
    case 'acceptVolumeLoss':
      return ['scale'];
    case 'beginVolumeDeletion':
      return ['operations'];
    case 'labelNode':
      return Object.keys(request.labels).some(isTrustedLabel) ? ['access'] : ['pool'];
    case 'applyTopologies':
    case 'promoteTopology':
    case 'revertTopology':
    case 'orphanTopology':
    case 'dissolveTopology':
      return ['pool'];
    case 'createToken':
      if (request.user !== undefined) return ['access'];
      return request.role === 'free' ? ['pool'] : [];
    case 'applyService': {
      const { configs, update } = request.spec;
      const features = new Set(featuresFor(request.spec));
      if (configs.length > 0) features.add('configs');
      if (isShared(request.spec)) features.add('access');
      if (update.strategy !== 'rolling') features.add('releases');
      return [...features];
    }
    default:
      return [];
  }
}

/**
 * Builds the messages that bring a child from the version that it has to the newest one. If that is
 * not possible, they contain the whole desired state. Each version is used once
 * (state/unique-versions), so a long list can be split at any version.
 */

import { backupOrdersFor } from '../../../data/core/backup-orders.ts';
import { knownVolumesOf } from '../../../data/core/known-data.ts';
import { subjectOf } from '../../../releases/core/history.ts';
import { commitOfRelease, releaseOfInstance } from '../../../releases/core/numbers.ts';
import { isReturning } from '../../../services/conditions/core/excuses.ts';
import { withPortsOfChild } from '../../../services/connections/core/serving-ports.ts';
import { isHeldInstance } from '../../../services/maintenance/core/switches.ts';
import { placementHintsOf } from '../../../services/reconcile/core/assignments.ts';
import { specOfAssignment } from '../../../services/reconcile/core/services.ts';
import { parentVersionOf } from '../../../services/rollouts/core/site-versions.ts';
import { stopOf } from '../../../services/rollouts/core/stops.ts';
import { requiredPortsOf } from '../../../services/rollouts/core/trial-ports.ts';
import {
  isFallback,
  isRollback,
  replacedInstances,
  versionOf,
} from '../../../services/rollouts/core/versions.ts';
import { sizeOfSpec } from '../../../services/scheduling/core/assignment-sizes.ts';
import { needsConfirmedLabels } from '../../../services/scheduling/core/confidential.ts';
import { closeLockOf } from '../../../services/update-locks/core/closings.ts';
import { specForChild } from '../../../services/values/core/child-specs.ts';
import { activationIn } from '../../../services/waves/core/orders.ts';
import { ownGenerationOf } from '../../../services/waves/core/own-release.ts';
import { sentOrdersOf } from '../../../services/waves/core/site-assignments.ts';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import type { FeatureFields } from '../../model/messages/feature-fields.ts';
import type { DesiredMessage, Hello, SentAssignment } from '../../model/messages/messages.ts';
import { isUndone } from '../../model/rollouts/orders.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { type PlaceValues, withClusterValues } from '../../model/spec/templates.ts';
import { hasLimitedCopies } from '../../quotas/allowed-copies.ts';
import {
  asAssigned,
  assignedVersion,
  type ChildState,
  type InstanceRecord,
  type ServiceRecord,
  sentGenerationOf,
  type VersionRecord,
} from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import { isKnownVersion, stampedEpoch } from '../state/version-stamps.ts';
import type { ObservedChild } from './observed-child.ts';

/**
 * The assignment for the child. If the user chose a node inside a child cluster, the assignment
 * names that node.
 */
export function assignmentFor(
  state: OrchestratorState,
  instance: InstanceRecord,
  cluster: PlaceValues,
): SentAssignment {
  const service = must(state.services.get(instance.service), `service ${instance.service}`);
  const assigned = state.specOf(asAssigned(instance));
  const { toCluster, toNode } = sentSpecsOf(state, service, assigned, cluster);
  const isCluster = state.children.get(instance.child ?? '')?.record.kind === 'cluster';
  const name = instance.child ?? '';
  const spec = isCluster
    ? withPortsOfChild(specForChild(toCluster, name), service.key, name)
    : toNode;
  const old = replacedInstances(state, instance).find(({ child }) => child === instance.child);
  const isNear = isCluster && instance.avoid === null && old?.id === instance.replaces;
  const knownVolumes = knownVolumesOf(state, instance);
  const backup = backupOrdersFor(state, instance);
  const stop = stopOf(service);
  const release = releaseOfInstance(state, asAssigned(instance));
  const commit = isCluster && commitOfRelease(state, subjectOf(service), release);
  const isRestored = !isCluster && isRestoring(state, service, instance);
  const requiredPorts = !isCluster && !isRestored && requiredPortsOf(state, service, instance);
  return {
    id: instance.id,
    service: service.service,
    spec: spec.rollout ? withoutPolicy(spec) : spec,
    ...(old && (isNear || (instance.isStaging && !instance.startsBeside))
      ? { replaces: old.id }
      : {}),
    ...((instance.isStaging || instance.displaces) && { isStaging: true as const }),
    ...(!isCluster && activationForNode(state, instance)),
    ...(instance.displaces && { displaces: [...instance.displaces] }),
    ...(isRestored && { isRollback: true as const }),
    ...(requiredPorts && { requiredPorts }),
    ...(release > 0 && { release }),
    ...(commit && { commit }),
    ...(knownVolumes && { knownVolumes }),
    ...(backup && { backup }),
    ...(stop && { stop }),
    ...(instance.lockClosings && { closeLock: closeLockOf(instance) }),
    ...(instance.migration && { migration: instance.migration }),
    ...(isCluster && fieldsForCluster(state, service, instance)),
  };
}

/** A site has no use for the waves, whose selectors describe other sites. */
function withoutPolicy({ rollout: _, ...spec }: ServiceSpec): ServiceSpec {
  return spec;
}

/**
 * Whether the instance returns to a program that has worked here, because this orchestrator or its
 * parent has rolled back. It must start even if its predecessor has broken a dependency.
 */
function isRestoring(
  state: OrchestratorState,
  service: ServiceRecord,
  { generation }: InstanceRecord,
): boolean {
  if (isRollback(service, generation)) return true;
  if (generation < service.generation && generation === ownGenerationOf(state, service))
    return true;
  const { parentOrders, versions = [] } = service;
  if (!parentOrders?.undone || generation !== service.generation) return false;
  const isUndoneHere = (one: VersionRecord) =>
    one.generation < generation &&
    isUndone(parentVersionOf(service, one.generation) ?? 0, parentOrders);
  return versions.some(isUndoneHere) && isReturning(state, service.key);
}

function activationForNode(
  state: OrchestratorState,
  instance: InstanceRecord,
): Pick<SentAssignment, 'activation'> {
  if (instance.isStaging && state.assignmentOf(instance)?.activation === 'now')
    return { activation: 'now' };
  return isHeldInstance(state, instance) ? { activation: 'held' } : {};
}

/** What a cluster needs in order to place and update the instance by itself. */
function fieldsForCluster(
  state: OrchestratorState,
  service: ServiceRecord,
  instance: InstanceRecord,
): Partial<SentAssignment> {
  const { share = 1 } = instance;
  const orders = sentOrdersOf(state, instance);
  const activation = activationIn(orders);
  const version = sentGenerationOf(asAssigned(instance));
  const { manualGeneration, restartedAt: restart = Number.POSITIVE_INFINITY } = service;
  const { application, sameReleaseSince = version } = service;
  const { addition, target } = placementHintsOf(state, instance);
  const { selfOrganising } = state.specOf(instance);
  const isRestarted =
    (instance.stays === 'rolledBack' ? service.generation : sentGenerationOf(instance)) >= restart;
  return {
    version,
    ...(activation && { activation }),
    ...(orders && { orders }),
    ...(instance.skips && { skips: instance.skips }),
    // Pass a restart on only once the rollout has reached this instance.
    ...(isRestarted && { restart }),
    ...(manualGeneration && manualGeneration <= version && { manualVersion: manualGeneration }),
    ...(application !== undefined && sameReleaseSince < version && { sameReleaseSince }),
    ...(isFallback(versionOf(service, version)) && { isFallback: true as const }),
    ...(target?.node && { node: target.node }),
    ...(selfOrganising && addition?.near && { near: addition.near }),
    ...((selfOrganising || hasLimitedCopies(state, service)) && { allowedCopies: share }),
  };
}

/** A `desired` message that changes no assignments. */
export function withoutChanges(
  { epoch }: OrchestratorState,
  { isMetered, sentHeartbeatMs: heartbeatMs, sentVersion: version }: ObservedChild,
  session: string,
): DesiredMessage {
  const versions = { from: version, to: version, more: false };
  const timing = isMetered ? { heartbeatMs, isMetered: true as const } : { heartbeatMs };
  return { type: 'desired', session, epoch, ...timing, ...versions, set: [], unset: [] };
}

/** The settings that are sent to a child in addition to its assignments. */
export type ChildSettingsUpdate = Pick<
  DesiredMessage,
  'orchestrators' | 'labels' | 'imageRetentionMs' | 'clockMs'
> &
  FeatureFields<'desired'>;

interface DesiredContext {
  readonly session: string;
  /** Settings to send along, or null if there are none. */
  readonly settings: ChildSettingsUpdate | null;
  /** Whether a message must be sent even if nothing has changed. */
  readonly isResponse: boolean;
  readonly link: Pick<ObservedChild, 'sentHeartbeatMs' | 'isMetered'>;
  /** The values of this orchestrator that services may use in templates. */
  readonly cluster: PlaceValues;
}

/** The version from which changes can be sent, or 0 if the child needs its whole desired state. */
function startingVersion(member: ChildState, known: number): number {
  return known >= member.forgottenVersion && known <= member.version ? known : 0;
}

/** The version after which the response to a hello continues. `applied` is 0 if it is unknown. */
export function resumedVersion(
  state: OrchestratorState,
  member: ChildState,
  { received }: Pick<Hello, 'received'>,
  applied: number,
): number {
  const isKnown = received && isKnownVersion(state, member, received);
  return (isKnown && startingVersion(member, received.version)) || applied;
}

/**
 * Returns an empty first part for a large response to a hello, or null for a small response. The
 * child then sends heartbeats while the rest arrives. `otherBytes` precede the assignments.
 */
export function openLargeResponse(
  state: OrchestratorState,
  member: ChildState,
  known: number,
  init: { readonly link: ObservedChild; readonly session: string; readonly otherBytes: number },
): DesiredMessage | null {
  const from = startingVersion(member, known);
  let bytes = init.otherBytes;
  for (const instance of state.instancesOn(member.record.name))
    if (instance.leaving === null && assignedVersion(instance) > from)
      bytes += sizeOfSpec(state.specOf(instance));
  if (bytes <= limits.helloResponseBytes) return null;
  const empty = withoutChanges(state, init.link, init.session);
  return { ...empty, epoch: stampedEpoch(state, member, from), from, to: from, more: true };
}

/** The messages that a child at version `known` needs. */
export function desiredSince(
  state: OrchestratorState,
  member: ChildState,
  known: number,
  context: DesiredContext,
): DesiredMessage[] {
  const from = startingVersion(member, known);
  const { session } = context;
  // List the fields explicitly, because Node 20 takes microseconds to spread an object and add new
  // fields.
  const message = ({
    from,
    to,
    more,
    set,
    unset,
  }: Omit<DesiredMessage, 'type' | 'session' | 'epoch' | 'heartbeatMs'>): DesiredMessage => ({
    type: 'desired',
    session,
    epoch: stampedEpoch(state, member, to),
    heartbeatMs: context.link.sentHeartbeatMs,
    from,
    to,
    more,
    set,
    unset,
  });
  const steps = stepsAfter(state, member, from);
  const messages: DesiredMessage[] = [];
  // A site applies all parts together, so that it never gets half of an application's version.
  const isCluster = member.record.kind === 'cluster';
  let reached = from;
  for (let start = 0; start < steps.length;) {
    const set: SentAssignment[] = [];
    const unset: string[] = [];
    const withdrawn: string[] = [];
    const unused: string[] = [];
    let length = 0;
    let end = start;
    for (const step of steps.slice(start, start + limits.desiredBatch)) {
      const assignment = step.set ? assignmentFor(state, step.set, context.cluster) : null;
      // Skip measuring if there is only one change, the common case, because the first assignment
      // is always sent whatever its length.
      length += assignment && steps.length > 1 ? JSON.stringify(assignment).length : 0;
      if (length > limits.desiredBatchLength && end > start) break;
      if (assignment) set.push(assignment);
      if (step.unset !== null) unset.push(step.unset);
      if (step.unset !== null && step.isWithdrawn) withdrawn.push(step.unset);
      if (step.unset !== null && step.isUnused) unused.push(step.unset);
      end += 1;
    }
    const last = end === steps.length;
    const to = last ? member.version : must(steps[end - 1], 'a step').version;
    const next = message({
      from: reached,
      to,
      more: (from === 0 || isCluster) && !last,
      set,
      unset,
    });
    messages.push(
      withdrawn.length > 0
        ? { ...next, withdrawn, ...(unused.length > 0 ? { unused } : {}) }
        : next,
    );
    reached = to;
    start = end;
  }
  const { settings } = context;
  if (
    messages.length === 0 &&
    (context.isResponse || settings !== null || reached < member.version || from !== known)
  )
    messages.push(message({ from, to: member.version, more: false, set: [], unset: [] }));
  return withSettings(messages, context);
}

function withSettings(messages: DesiredMessage[], { link, settings }: DesiredContext) {
  if (link.isMetered) for (const one of messages) one.isMetered = true;
  const [first, ...others] = messages;
  return first && settings ? [{ ...first, ...settings }, ...others] : messages;
}

/** One change of a desired state. */
interface DesiredChange {
  readonly version: number;
  readonly set: InstanceRecord | null;
  readonly unset: string | null;
  readonly isWithdrawn?: true | undefined;
  readonly isUnused?: true | undefined;
}

function stepsAfter(
  state: OrchestratorState,
  member: ChildState,
  from: number,
): readonly DesiredChange[] {
  const steps: DesiredChange[] = [];
  for (const instance of state.instancesOn(member.record.name))
    if (instance.leaving === null && assignedVersion(instance) > from)
      steps.push({ version: assignedVersion(instance), set: instance, unset: null });
  // An instance that was removed and then assigned again is sent only as an assignment.
  if (from > 0 && member.unset.length > 0) {
    const given = new Set(steps.map(({ set }) => set?.id));
    for (const { id, isUnused, isWithdrawn, version } of member.unset)
      if (version > from && !given.has(id))
        steps.push({ version, set: null, unset: id, isWithdrawn, isUnused });
  }
  return steps.length > 1 ? steps.sort((a, b) => a.version - b.version) : steps;
}

/**
 * Drops constraints that name this orchestrator: every cluster below it satisfies them, but does
 * not know its name.
 */
function withoutOwnName(spec: ServiceSpec, name: string): ServiceSpec {
  const placement = { ...spec.placement };
  if (placement.cluster === name) delete placement.cluster;
  if (placement.location?.toLowerCase() === name) delete placement.location;
  return { ...spec, placement };
}

interface SentSpecs {
  readonly toNode: ServiceSpec;
  readonly toCluster: ServiceSpec;
}

const sentSpecs = new WeakMap<ServiceSpec, SentSpecs>();

/** The specs that are sent to children. All instances of a service share the same object. */
function sentSpecsOf(
  state: OrchestratorState,
  service: ServiceRecord,
  spec: ServiceSpec,
  cluster: PlaceValues,
): SentSpecs {
  const known = sentSpecs.get(spec);
  if (known) return known;
  const { isConfidential: _, ...toNode } = withClusterValues(specForChild(spec, ''), cluster);
  const mark = needsConfirmedLabels(state, spec, service) && { isConfidential: true as const };
  const sent = {
    toNode: { ...toNode, replicas: 1 },
    toCluster: specOfAssignment({ ...withoutOwnName(spec, state.name), ...mark }),
  };
  sentSpecs.set(spec, sent);
  return sent;
}

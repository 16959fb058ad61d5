/** What the API shows of the state and the observations. Nothing here changes anything. */

import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { describeVolumes, WAITS_FOR_VOLUMES } from '../../../data/core/volumes.ts';
import { releaseOfInstance } from '../../../releases/core/numbers.ts';
import { runningReleaseOf } from '../../../releases/core/running.ts';
import { explainFault } from '../../../services/conditions/core/steering.ts';
import type { PublishedPorts } from '../../../services/connections/core/published-ports.ts';
import { linkSettingsOf } from '../../../services/links/core/declared-links.ts';
import { TrafficLedger } from '../../../services/links/core/traffic-ledger.ts';
import {
  describeAwaitedVictims,
  explainDisplaced,
} from '../../../services/preemption/core/displaced.ts';
import { describeRollback } from '../../../services/rollouts/core/describe-rollback.ts';
import { must } from '../../base/assert.ts';
import { assignmentIdOf } from '../../base/ids.ts';
import { limits } from '../../base/limits/limits.ts';
import type { ResourceRules } from '../../kinds/kind.ts';
import type { InstanceState } from '../../model/instance-state.ts';
import type { ChildKind } from '../../model/messages/membership.ts';
import type { InstanceReport } from '../../model/messages/messages.ts';
import { isForEachPlace } from '../../model/spec/replica-count.ts';
import type { ChildView, InstanceView, RefusalView } from '../../model/views/views.ts';
import { summariseRefusals } from '../../placement/explain.ts';
import { pendingLabelsOf } from '../children/confirmed-labels.ts';
import { isSilent, lostAfterMs, offlineForMs } from '../children/failure-detection.ts';
import { dropGraceMs } from '../children/flaky-links.ts';
import { summaryOf } from '../children/node-labels.ts';
import type { Observations } from '../children/observations.ts';
import type { ObservedChild } from '../children/observed-child.ts';
import { describeSilence } from '../children/offline.ts';
import type { OrchestratorContext } from '../context.ts';
import { claimOn } from '../state/queries.ts';
import type { InstanceRecord } from '../state/records.ts';
import { sentGenerationOf } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import type { NodeUses } from './node-uses.ts';
import type { ReadingSums } from './reading-sums.ts';

export interface ViewContext {
  readonly state: OrchestratorState;
  readonly observations: Observations;
  readonly uses: NodeUses;
  readonly readings: ReadingSums;
  readonly published: PublishedPorts;
  readonly nowMs: number;
  /** For each unplaced instance, the reason why each candidate was rejected. */
  readonly refusals: ReadonlyMap<string, readonly RefusalView[]>;
  /** The rules of each resource kind, keyed by the kind's name. */
  readonly rules: ReadonlyMap<string, ResourceRules>;
  readonly local: OrchestratorContext['local'];
}
type InstanceContext = Omit<ViewContext, 'uses' | 'readings' | 'published' | 'local' | 'rules'>;

const LEAVING_REASON = {
  scaling: 'the service was scaled down',
  migrating: 'it moves to another node',
  updating: 'an update replaces it',
  deleting: 'the service was deleted',
  replaced: 'it was replaced while its node was offline',
  surplus: 'it is no longer needed',
  idle: 'it had no users',
  preempted: 'it was preempted by a service with a higher priority',
} as const;

/**
 * Returns the path of the offline child that keeps the instance from stopping, such as `ulm` or
 * `ulm/till2`. Undefined if the instance is not stopping, or if nothing is in its way.
 */
export function findAwaitedChild(
  instance: InstanceRecord,
  { nowMs, observations }: InstanceContext,
): string | undefined {
  const { child, leaving } = instance;
  if (leaving === null || child === null) return undefined;
  const link = observations.children.get(child);
  if (!link?.session || isSilent(link, nowMs)) return child;
  const below = observations.reportOf(instance)?.awaitedChild;
  return below && `${child}/${below}`;
}

/** For a cluster's report: an offline child, if all of these stopping instances wait for one. */
export function reportAwaitedChild(
  instances: readonly InstanceRecord[],
  context: InstanceContext,
): string | undefined {
  const awaited = instances.map((instance) => findAwaitedChild(instance, context));
  return awaited.includes(undefined) ? undefined : awaited[0]?.slice(0, limits.nodePathLength);
}

/** The state of an instance as the user sees it, with the reason. */
export function stateOf(
  instance: InstanceRecord,
  context: InstanceContext,
): { state: InstanceState; reason: string } {
  const { state, observations } = context;
  const report = observations.reportOf(instance);
  if (instance.leaving !== null) {
    const awaited = findAwaitedChild(instance, context);
    const reason = `${LEAVING_REASON[instance.leaving]}${awaited ? `; ${awaited} is offline` : ''}`;
    if (instance.child === null) return { state: 'TERMINATED', reason };
    // Use the acknowledged version to tell whether the child has received the instance. Reports are
    // unreliable for this, because there is none just after a restart or once the instance is gone.
    const untold = (observations.children.get(instance.child)?.version ?? 0) < instance.since;
    return { state: untold && instance.leaving === 'scaling' ? 'SCALING' : 'STOPPING', reason };
  }
  if (instance.child === null)
    return {
      state: 'REQUESTED',
      reason: explainDisplaced(state, instance, waitingReason(instance, context)),
    };
  const link = observations.children.get(instance.child);
  if (instance.lost && report?.hasLostNode)
    return { state: 'LOST', reason: `its node at ${instance.child} is offline; ${report.reason}` };
  if (instance.lost) {
    const silent = describeSilence(instance.child, context);
    const volumes = isBoundToData(state, instance) && describeVolumes(state.specOf(instance));
    const reason = volumes
      ? `waiting for ${instance.child}, which has its ${volumes}, but ${silent}`
      : `${instance.child} ${silent}`;
    return { state: 'LOST', reason: `${reason}${describeLastReport(instance, report, state)}` };
  }
  // The instance was assigned to the same child again, which is still stopping it for the earlier
  // assignment.
  const isEnding = report?.state === 'STOPPING' || report?.state === 'TERMINATED';
  if (!report || isEnding) {
    const kind = must(state.children.get(instance.child), 'child').record.kind;
    return {
      state: kind === 'cluster' ? 'SCHEDULED_CLUSTER' : 'SCHEDULED_NODE',
      reason: link?.session
        ? explainFault(context, instance)
        : `${instance.child} is not connected`,
    };
  }
  if (instance.displaces && report.isStaged)
    return { state: report.state, reason: describeAwaitedVictims(instance.displaces) };
  const own = report.state === 'REQUESTED' ? 'SCHEDULED_CLUSTER' : report.state;
  const successor = own === 'RUNNING' ? state.successorOf(instance.id) : null;
  const isPending = own === 'SCHEDULED_NODE' || own === 'STARTING';
  const fault = isPending ? explainFault(context, instance) : '';
  if (successor === null) return { state: own, reason: fault || report.reason };
  if (successor.awaitsData)
    return { state: 'MIGRATING', reason: `its data is being copied for ${successor.id}` };
  const waits = successor.child === null ? waitingReason(successor, context) : '';
  // An update is not a migration: the successor often starts on the same node.
  const isUpdate = successor.generation !== instance.generation && instance.move === null;
  const version = isUpdate ? ` (version ${releaseOfInstance(state, successor)})` : '';
  return {
    state: isUpdate ? 'RUNNING' : 'MIGRATING',
    reason: `${successor.id}${version} takes over${waits === '' ? '' : `, but cannot be placed: ${waits}`}`,
  };
}

/** What an offline site last reported. The site keeps running, so that is probably still true. */
function describeLastReport(
  { child }: InstanceRecord,
  report: InstanceReport | null,
  state: OrchestratorState,
): string {
  if (!report || state.children.get(child ?? '')?.record.kind !== 'cluster') return '';
  const isReady = report.state === 'RUNNING' && report.ready !== false;
  const last = report.problem?.reason ?? (isReady ? 'ready' : report.reason);
  return ` (last report: ${last || report.state})`;
}

/** Why the instance is waiting, in one line. `tendril describe` lists the reason for each child. */
function waitingReason(instance: InstanceRecord, { refusals, state }: InstanceContext): string {
  const own = refusals.get(instance.id);
  if (!own) return '';
  const [first] = own;
  if (!first) {
    const isAnyFree = [...state.children.values()].some(({ record }) => record.isFree);
    return isAnyFree
      ? 'there are only free nodes, which run no workloads'
      : 'there are no nodes yet';
  }
  if (first.kind === WAITS_FOR_VOLUMES)
    return `waiting for ${own.map(({ child, detail }) => `${child}, which ${detail}`).join(' or ')}`;
  if (own.length === 1) return `${first.child} ${first.detail}`;
  const isCluster = ({ child }: RefusalView): boolean =>
    state.children.get(child)?.record.kind === 'cluster';
  return summariseRefusals(own, own.every(isCluster) ? 'site' : 'node');
}

export function instanceView(instance: InstanceRecord, context: ViewContext): InstanceView {
  const report = context.observations.reportOf(instance);
  const { state, reason } = stateOf(instance, context);
  const ready = context.observations.isReady(instance);
  const rollback =
    report?.rolledBack?.version === sentGenerationOf(instance) ? report.rolledBack : undefined;
  const scaled = report?.scaling?.reduce((sum, { count }) => sum + count, 0);
  const copies = Math.max(scaled ?? 0, report?.copies?.present ?? 0);
  return {
    id: instance.id,
    service: instance.service,
    assignment: assignmentIdOf(instance.id),
    generation: runningReleaseOf(instance, context),
    state,
    reason: reason || (rollback ? describeRollback(rollback) : ''),
    child: instance.child,
    node: nodePath(instance, report, context),
    ready,
    endpoints: [...endpointsOf(instance, context)],
    restarts: report?.restarts ?? 0,
    exitCode: report?.exitCode ?? null,
    lastFailure: report?.lastFailure,
    variant: report?.variant,
    copies: copies > 1 ? copies : undefined,
    awaitedChild: findAwaitedChild(instance, context),
    isBound: isBoundToData(context.state, instance) || undefined,
    createdAtMs: instance.createdAtMs,
    sinceMs: Math.max(
      report?.sinceMs ?? 0,
      instance.changedAtMs,
      successorSinceMs(instance, state, context),
    ),
    replaces: instance.replaces,
    migration: instance.move?.live ? progressOf(instance, report) : instance.lastMigration,
    refusals: instance.child === null ? [...(context.refusals.get(instance.id) ?? [])] : [],
  };
}

/**
 * Returns the endpoints at which clients can reach the instance, if it is ready. A cluster that
 * runs one copy per place reports the endpoints of its ready copies even while it updates others.
 */
export function endpointsOf(
  instance: InstanceRecord,
  { observations, state }: ViewContext,
): InstanceReport['endpoints'] {
  const isSite =
    instance.leaving === null &&
    !instance.lost &&
    state.children.get(instance.child ?? '')?.record.kind === 'cluster' &&
    isForEachPlace(state.specOf(instance));
  if (!isSite && !observations.isReady(instance)) return [];
  return observations.reportOf(instance)?.endpoints ?? [];
}

/**
 * Returns the reported progress of the instance's current migration. A failure is hidden until the
 * orchestrator has ended the move and can show the reasons from both nodes.
 */
function progressOf({ migration: order }: InstanceRecord, report: InstanceReport | null) {
  const { migration } = report ?? {};
  return migration?.id === order?.id && migration?.phase !== 'failed' ? migration : undefined;
}

/**
 * Returns when the instance became MIGRATING, which is when its successor was created, or 0 in any
 * other state.
 */
function successorSinceMs(
  instance: InstanceRecord,
  state: InstanceState,
  context: ViewContext,
): number {
  return state === 'MIGRATING' ? (context.state.successorOf(instance.id)?.createdAtMs ?? 0) : 0;
}

/**
 * Returns the instance whose output to read for `id`. An id from the parent may match several
 * instances here, in which case the newest running one is chosen.
 */
export function instanceToRead(
  id: string,
  { observations, state }: ViewContext,
): InstanceRecord | undefined {
  const own = state.instances.get(id);
  if (own) return own;
  const copies = state.instancesOfAssignment(id).toReversed();
  const kept = copies.filter(({ leaving, lost }) => leaving === null && !lost);
  const running = kept.find((one) => observations.reportOf(one)?.state === 'RUNNING');
  return running ?? kept[0] ?? copies[0];
}

export function nodePath(
  instance: InstanceRecord,
  report: InstanceReport | null,
  { state }: ViewContext,
): string {
  if (instance.child === null) return '';
  if (report?.node) return `${instance.child}/${report.node}`;
  return state.children.get(instance.child)?.record.kind === 'node' ? instance.child : '';
}

export function childView(name: string, context: ViewContext): ChildView {
  const member = must(context.state.children.get(name), `child ${name}`);
  const link = context.observations.children.get(name);
  const { record, reportIntervalMs } = member;
  const use = context.uses.of(name)?.latest(context.nowMs);
  const traffic = context.local(TrafficLedger).trafficOf(name, context.nowMs);
  return {
    name,
    kind: record.kind,
    state: childState(name, context),
    software: link?.software ?? '',
    registeredAtMs: record.joinedAtMs,
    lastHeardMs: link?.hasConnected ? link.lastHeardMs : null,
    instances: context.state.countOn(name),
    summary: link ? summaryOf(member, link) : null,
    ...showPendingLabels(name, context),
    ...(reportIntervalMs !== undefined && { reportIntervalMs }),
    ...(link?.session && { heartbeatMs: link.sentHeartbeatMs }),
    ...linkSettingsOf(context.state, name),
    ...(traffic && { traffic }),
    ...(link && { lostAfterMs: timeoutMsOf(record.kind, link, context.nowMs) }),
    ...(use && { use }),
  };
}

/** A child has no pending labels to show before its first report. */
export function showPendingLabels(
  name: string,
  { observations, state }: ViewContext,
): Pick<ChildView, 'pendingLabels'> {
  const member = state.children.get(name);
  const all = member?.confirmedLabels
    ? pendingLabelsOf(member, observations.children.get(name))
    : [];
  return all.length > 0 ? { pendingLabels: all.slice(0, limits.labels) } : {};
}

/** Ignores an unconfirmed change of the interval, which lasts only for a round trip. */
function timeoutMsOf(kind: ChildKind, link: ObservedChild, nowMs: number): number {
  const heartbeatMs = link.session === null ? link.heartbeatMs : link.sentHeartbeatMs;
  return lostAfterMs(kind, { ...link, heartbeatMs }) + dropGraceMs(link, nowMs);
}

/** The state of a node or a cluster as users see it. */
export function childState(
  name: string,
  { state, observations, nowMs }: Pick<ViewContext, 'state' | 'observations' | 'nowMs'>,
): ChildView['state'] {
  const member = must(state.children.get(name), `child ${name}`);
  const { isFree } = member.record;
  const link = observations.children.get(name);
  if (isFree && claimOn(state, name)?.isReserved) return link?.session ? 'reserved' : 'used';
  if (!link?.hasConnected) return 'expected';
  if (link.session === null || isSilent(link, nowMs))
    return !isFree && offlineForMs(link, nowMs) > SHOWN_LOST_AFTER_MS ? 'lost' : 'silent';
  if (member.draining || (isFree && state.countOn(name) > 0)) return 'draining';
  if (member.cordoned) return 'cordoned';
  return isFree ? 'free' : 'ready';
}

/**
 * How long a node must be silent before the node list shows it as lost. The list uses one fixed
 * value, although each service has its own `lostAfter`.
 */
const SHOWN_LOST_AFTER_MS = 60_000;

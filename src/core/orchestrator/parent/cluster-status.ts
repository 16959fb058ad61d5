/**
 * What a cluster reports to its parent. To the parent the cluster is a node, so there is one report
 * for each of the parent's instances, and the merged summary of the children. A report that has not
 * changed stays the same object, which lets the session find changes quickly.
 */

import type { FeatureStatus } from '../../../features/messages.ts';
import { copiesForParent } from '../../../services/connections/core/used-services.ts';
import { explainNoPlace } from '../../../services/reconcile/core/places.ts';
import { reportProblem } from '../../../services/reconcile/core/service-health.ts';
import { assignmentOf } from '../../../services/reconcile/core/services.ts';
import {
  canProgress,
  explainUnavailable,
  isAvailable,
} from '../../../services/rollouts/core/availability.ts';
import { reportRollback } from '../../../services/rollouts/core/site-versions.ts';
import { clusterUsage } from '../../../services/self-organising/core/cluster-usage.ts';
import {
  isUpdatingCopies,
  progressOfCopies,
} from '../../../services/self-organising/core/copy-updates.ts';
import type { UserContext } from '../../../services/self-organising/core/user-context.ts';
import { WAITS_FOR_VOLUMES } from '../../../services/volumes/core/volumes.ts';
import { must } from '../../base/assert.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import type { InstanceState } from '../../model/instance-state.ts';
import { type InstanceReport, NO_CAPACITY, reportedReason } from '../../model/messages/messages.ts';
import type { ContentsReport } from '../../model/messages/node-contents.ts';
import { isForEachPlace } from '../../model/spec/replica-count.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { isLackOfCapacity } from '../../placement/explain.ts';
import type { Candidate } from '../../placement/requirement.ts';
import { copiesOf } from '../../quotas/allowed-copies.ts';
import type { ChildStatus } from '../../uplink/uplink-session.ts';
import { progressOf } from '../children/node-contents.ts';
import type { FeatureController } from '../feature.ts';
import type { ChangeFeed } from '../state/change-feed.ts';
import type { InstanceRecord, ServiceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import {
  endpointsOf,
  nodePath,
  reportAwaitedChild,
  stateOf,
  type ViewContext,
} from '../views/views.ts';
import { ClusterSummary } from './cluster-summary.ts';

export interface ClusterStatusComponents {
  readonly feed: ChangeFeed;
  readonly state: OrchestratorState;
  readonly users: UserContext;
}

export class ClusterStatus {
  readonly #reports = new Map<string, InstanceReport>();
  /** The ids in `#reports` by service key, to find the report of a service that is gone. */
  readonly #assignments = new Map<string, string>();
  readonly #touched = new Set<string>();
  readonly #users: UserContext;
  readonly #features: readonly FeatureController[];
  readonly #featureStatus: FeatureStatus = {};
  readonly #summary = new ClusterSummary();
  /**
   * The `per-node` and `per-site` services whose progress a large cluster is holding back for a
   * later report.
   */
  readonly #collected = new Set<string>();
  #progressAtMs = Number.NEGATIVE_INFINITY;
  /** The version of the desired state when the last status was built. */
  #version = 0;
  #epoch = '';
  /** Counts the changes of `#reports`. */
  #revision = 0;
  #contents: readonly ContentsReport[] | undefined;
  #hasNewContents = true;

  constructor(
    { feed, state, users }: ClusterStatusComponents,
    features: readonly FeatureController[],
  ) {
    this.#users = users;
    this.#features = features;
    feed.subscribe({
      serviceChanged: (key) => {
        this.#touched.add(key);
        this.#summary.capacityChanged();
      },
      // Rebuild the report, because the instances in sibling clusters to which the service's users
      // were moved may have changed.
      serviceDue: (key) => this.#touched.add(key),
      refusalsChanged: (service) => this.#touched.add(service),
      serviceRemoved: (key) => this.#touched.add(key),
      childChanged: (name) => {
        this.#summary.capacityChanged();
        // Rebuild the reports of the child's `per-node` and `per-site` services, because a
        // cordon or a lost link can defer their update.
        for (const instance of state.instancesOn(name))
          if (isForEachPlace(state.specOf(instance))) this.#touched.add(instance.service);
      },
      sessionsChanged: () => {
        this.#hasNewContents = true;
        this.touchAll(state);
      },
      nodeContentsChanged: () => {
        this.#hasNewContents = true;
      },
    });
  }

  touchAll(state: OrchestratorState): void {
    for (const service of state.services.values())
      if (service.owner === 'parent') this.#touched.add(service.key);
  }

  sessionOpened(): void {
    this.#summary.sessionOpened();
    this.#progressAtMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Builds the status that the cluster reports to its parent. `settled` tells whether enough nodes
   * have connected for the cluster to refuse an instance. `candidates` is called only when the
   * summary may have changed.
   */
  status(
    context: ViewContext,
    settled: boolean,
    candidates: () => readonly Candidate[],
  ): ChildStatus {
    const { epoch = '', version = 0 } = context.state.upstream ?? {};
    const hasNewVersion = version !== this.#version || epoch !== this.#epoch;
    this.#epoch = epoch;
    this.#version = version;
    if (hasNewVersion) this.#summary.versionChanged();
    this.#refreshReports(context, settled, hasNewVersion);
    for (const feature of this.#features)
      Object.assign(this.#featureStatus, feature.statusForParent?.());
    return {
      epoch,
      version,
      summary: this.#summary.current(context.nowMs, settled, () => ({
        candidates: candidates(),
        hasUnknown: hasUnknownChild(context),
      })),
      instancesRevision: this.#revision,
      instances: this.#reports,
      contents: this.#refreshContents(context),
      published: context.published.closedForParent,
      publishedAt: context.published.addresses.forParent,
      volumes: context.state.volumes.ids.forParent,
      features: this.#featureStatus,
      readings: context.readings.forParent,
    };
  }

  #refreshReports(context: ViewContext, settled: boolean, hasNewVersion: boolean): void {
    const { nowMs, state } = context;
    // Never hold reports back after a new version of the desired state, because the parent would
    // mistake an old report for one about the new program (reports/ignore-stale).
    const isCollecting = !hasNewVersion && this.#summary.hasToWait(this.#progressAtMs, nowMs);
    if (!isCollecting && this.#collected.size > 0) {
      for (const key of this.#collected) this.#touched.add(key);
      this.#collected.clear();
    }
    if (this.#touched.size === 0) return;
    for (const key of this.#touched) {
      const service = state.services.get(key);
      if (service?.owner === 'user') continue;
      const spec = service?.specs.get(service.generation);
      const isProgress = spec !== undefined && isForEachPlace(spec);
      if (isProgress && isCollecting) this.#collected.add(key);
      else this.#refresh(key, context, settled);
      if (isProgress && !isCollecting) this.#progressAtMs = nowMs;
    }
    this.#touched.clear();
  }

  #refreshContents(context: ViewContext): readonly ContentsReport[] | undefined {
    if (!this.#hasNewContents) return this.#contents;
    this.#hasNewContents = false;
    const all = [...context.state.parentContents.values()];
    const fresh = all.map((one) => ({
      id: one.id,
      digest: one.digest,
      ...progressOf(context, one),
    }));
    if (!isEqual(fresh, this.#contents ?? [])) this.#contents = fresh;
    return this.#contents;
  }

  #refresh(key: string, context: ViewContext, settled: boolean): void {
    const service = context.state.services.get(key);
    if (!service) {
      const id = this.#assignments.get(key);
      if (id === undefined) return;
      this.#assignments.delete(key);
      this.#reports.delete(id);
      this.#revision += 1;
      return;
    }
    const id = assignmentOf(service);
    this.#assignments.set(key, id);
    const before = this.#reports.get(id);
    const report = upwardReport(service, context, settled);
    const usage = clusterUsage(service, context, this.#users);
    const readyCopies = copiesForParent(context, service);
    const fresh = {
      ...report,
      ...reportProblem(context.state.instancesOf(key), context),
      ...(usage ? { usage } : {}),
      ...(readyCopies ? { readyCopies } : {}),
      ...(isUnheard(service, context) ? { isUnheard: true as const } : {}),
    };
    const isSame = before?.state === fresh.state && before.ready === fresh.ready;
    const sinceMs = isSame ? before.sinceMs : context.nowMs;
    if (before && sameReport(before, fresh)) return;
    this.#reports.set(id, { ...fresh, sinceMs });
    this.#revision += 1;
  }
}

function hasUnknownChild({ observations, state }: ViewContext): boolean {
  for (const [name, { record }] of state.children)
    if (!record.isFree && !observations.children.get(name)?.summary) return true;
  return false;
}

function sameReport(a: InstanceReport, b: Omit<InstanceReport, 'sinceMs'>): boolean {
  return JSON.stringify({ ...a, sinceMs: 0 }) === JSON.stringify({ ...b, sinceMs: 0 });
}

/**
 * Whether an instance of the service may be running on a child that has not connected since this
 * orchestrator started.
 */
function isUnheard({ key }: ServiceRecord, { observations, state }: ViewContext): boolean {
  const kept = state.instancesOf(key).filter(({ leaving, lost }) => leaving === null && !lost);
  const hasConnected = (child: string) => observations.children.get(child)?.hasConnected ?? false;
  return (
    kept.some(({ child }) => child !== null && !hasConnected(child)) &&
    !kept.some((one) => observations.isReady(one))
  );
}

/**
 * When the cluster runs several instances for one assignment and none is ready, this ranking
 * decides whose state is reported to the parent.
 */
const UPWARD_RANK: readonly InstanceState[] = [
  'RUNNING',
  'MIGRATING',
  'STARTING',
  'FAILED',
  'SCHEDULED_NODE',
  'SCHEDULED_CLUSTER',
  'REFUSED',
  'REQUESTED',
  'LOST',
];

type PlacesReport = Pick<
  InstanceReport,
  'state' | 'reason' | 'endpoints' | 'restarts' | 'isDeferred' | 'updateFailures'
>;

/**
 * Builds the report for a `per-node` or `per-site` assignment. Instances on offline or cordoned
 * children are ignored, because a rollout must not wait for them.
 */
function stateOfPlaces(
  { generation, key, specs }: ServiceRecord,
  context: ViewContext,
): PlacesReport {
  const { observations, state } = context;
  const kept = state.instancesOf(key).filter(({ leaving }) => leaving === null);
  if (kept.length === 0) return stateWithoutInstances(must(specs.get(generation), 'spec'), context);
  const isPresent = (instance: InstanceRecord) => instance.generation === generation;
  const isDone = (one: InstanceRecord) =>
    isPresent(one) && observations.isReady(one) && !observations.reportOf(one)?.isDeferred;
  const here = kept.filter(
    ({ child, lost }) => !lost && (child === null || observations.hasSession(child)),
  );
  const endpoints = here.flatMap((one) => endpointsOf(one, context)).slice(0, limits.ports);
  const active = here.filter((one) => canProgress(context, one, isPresent(one)));
  const unready = active.filter((one) => !isDone(one));
  // Prefer a successor, whose state is more informative than that of an instance waiting to be
  // replaced.
  const first = unready.find(isPresent) ?? unready[0];
  if (!first) {
    const deferred = here.find((one) => !isDone(one)) ?? (here.length === 0 ? kept[0] : undefined);
    const reason = describeWarnings(here, context);
    const done = { state: 'RUNNING', reason, endpoints, restarts: 0 } as const;
    return deferred ? { ...done, ...stateOfDeferred(deferred, kept, isPresent, context) } : done;
  }
  const problem = stateOf(first, context).reason;
  const report = observations.reportOf(first);
  const { length: count } = active.filter(({ id }) => state.successorOf(id) === null);
  const progress = `${active.length - unready.length} of ${count} instances are ready`;
  // The cause comes first, because tables show only the start of a reason.
  const ofSeveral = problem ? `${problem} (${first.id}; ${progress})` : progress;
  return {
    state: report?.state === 'FAILED' ? 'FAILED' : 'STARTING',
    reason: reportedReason(count > 1 ? ofSeveral : problem),
    endpoints,
    // Pass on the restart count, so that the parent can roll back a version whose instances keep
    // failing.
    restarts: report?.restarts ?? 0,
  };
}

const WARNINGS_SHOWN = 5;

/** The distinct warnings of running instances, such as their disk use. Empty if there are none. */
function describeWarnings(instances: readonly InstanceRecord[], context: ViewContext): string {
  const warnings = new Map<string, string>();
  for (const instance of instances) {
    const reason = context.observations.reportOf(instance)?.reason;
    if (!reason || warnings.has(reason)) continue;
    warnings.set(reason, instances.length > 1 ? `${reason} (${instance.id})` : reason);
    if (warnings.size === WARNINGS_SHOWN) break;
  }
  return reportedReason([...warnings.values()].join('; '));
}

function stateWithoutInstances(spec: ServiceSpec, context: ViewContext): PlacesReport {
  const blank = { state: 'SCHEDULED_CLUSTER', restarts: 0 } as const;
  const names = [...context.state.children.keys()];
  const unavailable = names.find((name) => !isAvailable(context, name));
  if (unavailable === undefined) return { ...blank, endpoints: [], reason: explainNoPlace(spec) };
  const reason = explainUnavailable(context, unavailable);
  return { ...blank, endpoints: [], reason, isDeferred: true };
}

/**
 * Builds the report for a deferred assignment, which cannot make progress until the child of the
 * instance `waiting` is available again.
 */
function stateOfDeferred(
  waiting: InstanceRecord,
  kept: readonly InstanceRecord[],
  isPresent: (instance: InstanceRecord) => boolean,
  context: ViewContext,
): Omit<PlacesReport, 'endpoints' | 'restarts'> {
  const child = waiting.child ?? (waiting.place || kept.find((one) => one.child)?.child);
  const own = stateOf(waiting, context);
  const isChildOffline = child && !isAvailable(context, child);
  const isRunning = kept.some((one) => context.observations.isReady(one));
  const isLost =
    kept.every((one) => one.lost || one.child === null) && kept.some((one) => one.lost);
  const isUpdating = !isPresent(waiting) || isUpdatingCopies(waiting, context.observations);
  return {
    state: isRunning ? 'RUNNING' : isLost ? 'LOST' : own.state === 'FAILED' ? 'FAILED' : 'STARTING',
    reason: reportedReason(isChildOffline ? explainUnavailable(context, child) : own.reason),
    isDeferred: true,
    ...(isUpdating ? { updateFailures: 0 } : {}),
  };
}

/**
 * Returns the most recent failure among the instances that the cluster runs for an assignment. The
 * reason names the instance and its node.
 */
function newestFailure(
  { key }: ServiceRecord,
  context: ViewContext,
): Pick<InstanceReport, 'lastFailure'> {
  let lastFailure: InstanceReport['lastFailure'];
  for (const copy of context.state.instancesOf(key)) {
    const { atMs = 0, reason } = context.observations.reportOf(copy)?.lastFailure ?? {};
    if (atMs > (lastFailure?.atMs ?? 0))
      lastFailure = { atMs, reason: reportedReason(`${copy.id} on ${copy.child}: ${reason}`) };
  }
  return { lastFailure };
}

/**
 * Builds the report for one of the parent's instances from the best instance that runs it in this
 * cluster. `settled` tells whether enough nodes have connected for the cluster to refuse the
 * instance.
 */
function upwardReport(
  service: ServiceRecord,
  context: ViewContext,
  settled: boolean,
): Omit<InstanceReport, 'sinceMs'> {
  const blank = { id: assignmentOf(service), node: '', endpoints: [], restarts: 0, exitCode: null };
  if (service.deleting) {
    const awaitedChild = reportAwaitedChild(context.state.instancesOf(service.key), context);
    return { ...blank, state: 'STOPPING', reason: '', awaitedChild };
  }
  const spec = must(service.specs.get(service.generation), 'present spec');
  if (isForEachPlace(spec))
    return {
      ...blank,
      ...stateOfPlaces(service, context),
      ...newestFailure(service, context),
      ...reportRollback(service),
      copies: copiesOf(service, context),
    };
  const best = context.state
    .instancesOf(service.key)
    .filter((instance) => instance.leaving === null)
    .map((instance) => ({
      instance,
      isReady: context.observations.isReady(instance),
      ...stateOf(instance, context),
    }))
    .sort(
      (a, b) =>
        Number(b.isReady) - Number(a.isReady) ||
        UPWARD_RANK.indexOf(a.state) - UPWARD_RANK.indexOf(b.state),
    )[0];
  if (!best || best.state === 'LOST')
    return { ...blank, state: 'SCHEDULED_CLUSTER', reason: reportedReason(best?.reason ?? '') };
  if (best.state === 'REQUESTED' || best.state === 'REFUSED') {
    const refusals = context.refusals.get(best.instance.id);
    const lacksCapacity = refusals?.some(isLackOfCapacity) ?? false;
    const reason = reportedReason(lacksCapacity ? `${NO_CAPACITY}: ${best.reason}` : best.reason);
    // Never refuse an instance whose volumes are here, because no other child of the parent could
    // run it.
    const mayRefuse = settled && refusals?.[0]?.kind !== WAITS_FOR_VOLUMES;
    return { ...blank, state: refusals && mayRefuse ? 'REFUSED' : 'SCHEDULED_CLUSTER', reason };
  }
  const report = context.observations.reportOf(best.instance);
  return {
    ...blank,
    // Report a move within this cluster as RUNNING, because the parent expects MIGRATING only for
    // moves that it requested itself.
    state: best.state === 'MIGRATING' ? 'RUNNING' : best.state,
    reason: reportedReason(best.reason),
    node: nodePath(best.instance, report, context).slice(0, limits.nodePathLength),
    endpoints: report?.endpoints ?? [],
    restarts: report?.restarts ?? 0,
    exitCode: report?.exitCode ?? null,
    lastFailure: report?.lastFailure,
    variant: report?.variant,
    ready: report?.ready,
    isStaged: report?.isStaged,
    ...(service.migration && { migration: report?.migration }),
    ...(spec.selfOrganising ? progressOfCopies(service, context) : {}),
  };
}

/**
 * What a cluster reports to its parent. To the parent the cluster is a node, so there is one report
 * for each of the parent's instances, and the merged summary of the children. A report that has not
 * changed stays the same object, which lets the session find changes quickly.
 */

import { WAITS_FOR_VOLUMES } from '../../../data/core/volumes.ts';
import type { FeatureStatus } from '../../../features/messages.ts';
import { oldestRunningRelease } from '../../../releases/core/running.ts';
import { reportTrial } from '../../../services/applications/core/site-releases.ts';
import { reportScaling } from '../../../services/autoscaling/core/scaling-views.ts';
import { isDeferred, isSuspect } from '../../../services/conditions/core/excuses.ts';
import { copiesForParent } from '../../../services/connections/core/used-services.ts';
import { reportHold } from '../../../services/maintenance/core/hold-reports.ts';
import { reportPreemption } from '../../../services/preemption/core/displaced.ts';
import { wantedGeneration, wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { reportProblem } from '../../../services/reconcile/core/service-health.ts';
import { reportSilence } from '../../../services/rollouts/core/silent-sites.ts';
import { progressOfCopies } from '../../../services/rollouts/core/site-updates.ts';
import { reportRollback } from '../../../services/rollouts/core/site-versions.ts';
import { reportStop } from '../../../services/rollouts/core/stops.ts';
import { isOnTrial } from '../../../services/rollouts/core/versions.ts';
import { clusterUsage } from '../../../services/self-organising/core/cluster-usage.ts';
import type { UserContext } from '../../../services/self-organising/core/user-context.ts';
import {
  goodReleaseOf,
  reportVerdicts,
  reportWaiting,
} from '../../../services/waves/core/held-sites.ts';
import { reportOutcomes } from '../../../services/waves/core/site-states.ts';
import { isEqual } from '../../base/equal.ts';
import { assignmentIdOf } from '../../base/ids.ts';
import { limits } from '../../base/limits/limits.ts';
import type { InstanceState } from '../../model/instance-state.ts';
import { type InstanceReport, NO_CAPACITY, reportedReason } from '../../model/messages/messages.ts';
import type { ContentsReport } from '../../model/messages/node-contents.ts';
import { isForEachPlace } from '../../model/spec/replica-count.ts';
import { isLackOfCapacity } from '../../placement/explain.ts';
import type { Candidate } from '../../placement/requirement.ts';
import { copiesOf } from '../../quotas/allowed-copies.ts';
import type { ChildStatus } from '../../uplink/uplink-session.ts';
import { offlineForMs } from '../children/failure-detection.ts';
import { progressOf } from '../children/node-contents.ts';
import type { OrchestratorInit } from '../contract.ts';
import type { FeatureController } from '../feature.ts';
import type { ChangeFeed } from '../state/change-feed.ts';
import type { AssignmentRecord, InstanceRecord, ServiceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import { nodePath, reportAwaitedChild, stateOf, type ViewContext } from '../views/views.ts';
import { ClusterSummary } from './cluster-summary.ts';
import { stateOfPlaces } from './places-report.ts';

export interface ClusterStatusComponents {
  readonly feed: ChangeFeed;
  readonly init: Pick<OrchestratorInit, 'ownNode'>;
  readonly state: OrchestratorState;
  readonly users: UserContext;
}

const LARGE_SERVICE_ASSIGNMENTS = 16;
/** After this time, a node is stuck, and another site may as well run its instances. */
const OWN_NODE_WAIT_MS = 600_000;

export class ClusterStatus {
  readonly #reports = new Map<string, InstanceReport>();
  /** The assignments whose reports may have changed. */
  readonly #touched = new Set<string>();
  /** The services whose reports may all have changed. */
  readonly #touchedServices = new Set<string>();
  readonly #generations = new WeakMap<ServiceRecord, number>();
  readonly #goodReleases = new WeakMap<ServiceRecord, number | undefined>();
  readonly #users: UserContext;
  readonly #ownNode: string | undefined;
  readonly #features: readonly FeatureController[];
  readonly #featureStatus: FeatureStatus = {};
  readonly #summary = new ClusterSummary();
  /**
   * The `per-node` and `per-site` assignments whose progress a large cluster is holding back for a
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
    { feed, init, state, users }: ClusterStatusComponents,
    features: readonly FeatureController[],
  ) {
    this.#users = users;
    this.#ownNode = init.ownNode;
    this.#features = features;
    // Only a report to the parent empties the set, and a root never sends one.
    const touchService = (key: string) => {
      if (state.services.get(key)?.assignments) this.#touchedServices.add(key);
    };
    feed.subscribe({
      serviceChanged: (key) => {
        touchService(key);
        this.#summary.capacityChanged();
      },
      // Rebuild the report, because the instances in sibling clusters to which the service's users
      // were moved may have changed.
      serviceDue: touchService,
      refusalsChanged: (service, instance) => {
        if (instance === undefined) touchService(service);
        else this.#touchInstance(instance);
      },
      assignmentChanged: (id) => this.#touched.add(id),
      instanceChanged: (id) => this.#touchInstance(id),
      instanceRemoved: (id) => this.#touchInstance(id),
      childChanged: (name) => {
        this.#summary.capacityChanged();
        // A cordon or a lost link can defer the update of the child's instances.
        for (const instance of state.instancesOn(name)) {
          const isOutdated =
            instance.generation !== state.services.get(instance.service)?.generation;
          if (isOutdated || isForEachPlace(state.specOf(instance)))
            this.#touchInstance(instance.id);
        }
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
    for (const id of this.#reports.keys()) this.#touched.add(id);
    for (const { assignments } of state.services.values())
      for (const id of assignments?.keys() ?? []) this.#touched.add(id);
  }

  #touchInstance(instance: string): void {
    const id = assignmentIdOf(instance);
    if (id !== undefined) this.#touched.add(id);
  }

  /**
   * Marks the assignments of the changed services. A large service changes with every report of its
   * nodes, so all of its reports are only rebuilt for a new generation.
   */
  #touchAssignmentsOfServices({ services }: OrchestratorState): void {
    for (const key of this.#touchedServices) {
      const service = services.get(key);
      if (!service?.assignments) continue;
      const isKnown = this.#generations.get(service) === service.generation;
      if (isKnown && service.assignments.size > LARGE_SERVICE_ASSIGNMENTS) continue;
      this.#generations.set(service, service.generation);
      for (const id of service.assignments.keys()) this.#touched.add(id);
    }
    this.#touchedServices.clear();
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
      Object.assign(this.#featureStatus, feature.statusForParent?.(context));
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
      volumes: context.state.volumes.forParent,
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
      for (const id of this.#collected) this.#touched.add(id);
      this.#collected.clear();
    }
    if (this.#touchedServices.size > 0) this.#touchAssignmentsOfServices(state);
    if (this.#touched.size === 0) return;
    this.#touchSiblings(state);
    for (const id of this.#touched) {
      const service = state.serviceOfAssignment(id);
      const isProgress = service !== undefined && isForEachPlace(wantedSpec(service));
      if (isProgress && isCollecting) this.#collected.add(id);
      else this.#refresh(id, context, settled);
      if (isProgress && !isCollecting) this.#progressAtMs = nowMs;
    }
    this.#touched.clear();
  }

  /** The verdict on a release depends on all members of its application. */
  #touchSiblings(state: OrchestratorState): void {
    const keys = new Set(
      [...this.#touched].map((id) => state.serviceOfAssignment(id)?.application),
    );
    for (const key of keys)
      for (const service of state.servicesOfApplication(key ?? '')) {
        const good = goodReleaseOf(state, service);
        const isDue = isOnTrial(service) || this.#goodReleases.get(service) !== good;
        this.#goodReleases.set(service, good);
        for (const id of (isDue && service.assignments?.keys()) || []) this.#touched.add(id);
      }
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

  /**
   * The orchestrator's own machine is up, so its node is probably just late, as after a slow boot.
   * A refusal would stop the instance until the parent can assign it again.
   */
  #awaitsOwnNode(copies: readonly InstanceRecord[], { nowMs, observations }: ViewContext): boolean {
    if (!copies.some(({ child, lost }) => lost && child === this.#ownNode)) return false;
    const link = observations.children.get(this.#ownNode ?? '');
    return link !== undefined && offlineForMs(link, nowMs) < OWN_NODE_WAIT_MS;
  }

  #refresh(id: string, context: ViewContext, settled: boolean): void {
    const service = context.state.serviceOfAssignment(id);
    const assignment = service?.assignments?.get(id);
    if (!service || !assignment) {
      if (this.#reports.delete(id)) this.#revision += 1;
      return;
    }
    const before = this.#reports.get(id);
    const copies = context.state.instancesOfAssignment(id);
    // The parent has no other child for a pinned instance, so a refusal could only stop it.
    const isPinned = wantedSpec(service, assignment).placement.cluster === context.state.name;
    const awaitsNode =
      (isPinned && copies.some(({ lost }) => lost)) || this.#awaitsOwnNode(copies, context);
    const report = upwardReport(service, assignment, context, settled && !awaitsNode);
    const usage = clusterUsage(service, id, context, this.#users);
    const readyCopies = copiesForParent(context, id, wantedSpec(service, assignment));
    const fresh = {
      ...report,
      ...(report.state === 'REFUSED' &&
        copies.some(({ lost }) => lost) && { hasLostNode: true as const }),
      release: oldestRunningRelease(copies, context) ?? undefined,
      ...reportProblem(copies, context),
      ...reportTrial(service, assignment, report, context),
      ...reportSilence(service, copies, report),
      ...reportHold(service, assignment, report, context),
      ...reportVerdicts(service, context),
      ...reportRollback(service, assignment, context),
      ...reportPreemption(assignment, context),
      ...(!assignment.removal && reportStop(service, copies, context)),
      ...reportOutcomes(service, copies, context),
      ...reportWaiting(service, context),
      ...reportScaling(service, assignment, context),
      ...(copies.some((one) => isSuspect(context, one)) && { isSuspect: true as const }),
      ...(usage ? { usage } : {}),
      ...(readyCopies ? { readyCopies } : {}),
      ...(isUnheard(id, context) ? { isUnheard: true as const } : {}),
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
 * Whether an instance for the assignment may be running on a child that has not connected since
 * this orchestrator started.
 */
function isUnheard(assignment: string, { observations, state }: ViewContext): boolean {
  const kept = state
    .instancesOfAssignment(assignment)
    .filter(({ leaving, lost }) => leaving === null && !lost);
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
  'COMPLETED',
  'MIGRATING',
  'STARTING',
  'FAILED',
  'STOPPED',
  'SCHEDULED_NODE',
  'SCHEDULED_CLUSTER',
  'REFUSED',
  'REQUESTED',
  'LOST',
];

/** Returns the path of the node that runs all the copies, or an empty string if there is none. */
function commonNode(copies: readonly InstanceRecord[], context: ViewContext): string {
  let common = '';
  for (const copy of copies) {
    if (copy.leaving !== null || copy.child === null) continue;
    const path = nodePath(copy, context.observations.reportOf(copy), context);
    if (path === '' || (common !== '' && path !== common)) return '';
    common = path;
  }
  return common.slice(0, limits.nodePathLength);
}

/**
 * Returns the most recent failure among the instances that the cluster runs for an assignment. The
 * reason names the instance and its node.
 */
function newestFailure(
  copies: readonly InstanceRecord[],
  context: ViewContext,
): Pick<InstanceReport, 'lastFailure'> {
  let lastFailure: InstanceReport['lastFailure'];
  for (const copy of copies) {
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
  assignment: AssignmentRecord,
  context: ViewContext,
  settled: boolean,
): Omit<InstanceReport, 'sinceMs'> {
  const blank = { id: assignment.id, node: '', endpoints: [], restarts: 0, exitCode: null };
  const copies = context.state.instancesOfAssignment(assignment.id);
  if (assignment.removal)
    return {
      ...blank,
      state: 'STOPPING',
      reason: '',
      awaitedChild: reportAwaitedChild(copies, context),
    };
  const generation = wantedGeneration(service, assignment);
  if (isForEachPlace(wantedSpec(service, assignment)))
    return {
      ...blank,
      node: commonNode(copies, context),
      ...stateOfPlaces(service, assignment, context),
      ...newestFailure(copies, context),
      copies: copiesOf(service, context),
    };
  const best = copies
    .filter((instance) => instance.leaving === null)
    .map((instance) => ({
      instance,
      isReady: context.observations.isReady(instance),
      ...stateOf(instance, context),
    }))
    .sort(
      (a, b) =>
        Number(b.isReady) - Number(a.isReady) ||
        // The new version takes over as soon as it is ready.
        Number(b.isReady && b.instance.generation === generation) -
          Number(a.isReady && a.instance.generation === generation) ||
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
    lastFailure: report?.lastFailure ?? newestFailure(copies, context).lastFailure,
    variant: report?.variant,
    ready: report?.ready,
    isStaged: report?.isStaged,
    isDeferred: isDeferred(context, best.instance) || undefined,
    isFinal: best.instance.generation === generation ? report?.isFinal : undefined,
    isQueued: report?.isQueued,
    ...(assignment.migration && { migration: report?.migration }),
    ...progressOfCopies(copies, generation, context),
  };
}

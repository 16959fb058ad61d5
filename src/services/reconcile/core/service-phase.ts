/** The phase of a service and the reason for it (ADR 0029). A reason starts with its cause. */

import { must } from '../../../core/base/assert.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { AWAITS_CONVERSION } from '../../../core/model/sites/conversion-wait.ts';
import { awaitsData } from '../../../core/model/sites/data-wait.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceView } from '../../../core/model/views/views.ts';
import { describeOffline, isLongOffline } from '../../../core/orchestrator/children/offline.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { explainWaitingCopies } from '../../../core/quotas/allowed-copies.ts';
import { isRemoved } from '../../applications/core/members.ts';
import { findFaultOn } from '../../conditions/core/steering.ts';
import { describeHold } from '../../maintenance/core/hold-reports.ts';
import { awaitsSwitch, isHeldInstance } from '../../maintenance/core/switches.ts';
import { canProgress, explainUnavailable } from '../../rollouts/core/availability.ts';
import { reportedRollback } from '../../rollouts/core/failures.ts';
import { explainHalt, explainRollbacks, storedHaltOf } from '../../rollouts/core/halts.ts';
import { explainSilence } from '../../rollouts/core/silent-sites.ts';
import { isUpdatingCopies } from '../../rollouts/core/site-progress.ts';
import { describeStop, isStillRunning, stopOf, stoppedBy } from '../../rollouts/core/stops.ts';
import { isOnTrial } from '../../rollouts/core/versions.ts';
import { explainPendingLabels } from '../../scheduling/core/confidential.ts';
import { explainSkippedSite } from '../../values/core/rollouts.ts';
import { findSkippedSites } from '../../values/core/skipped-sites.ts';
import { isOnOwnNodes, ownFailureOf, ownGenerationFor } from '../../waves/core/own-release.ts';
import { DESELECTED, explainWaves, RESTORING } from '../../waves/core/reasons.ts';
import { rolloutOf } from '../../waves/core/records.ts';
import { wantedGeneration } from './assignments.ts';
import { explainDeletion } from './deletion-reasons.ts';
import { explainNoPlace } from './places.ts';
import {
  assessHealth,
  describeProblem,
  describeProblems,
  findProblem,
  type InstanceProblem,
  type ServiceHealth,
} from './service-health.ts';

type PhaseView = Pick<
  ServiceView,
  'phase' | 'reason' | 'halted' | 'hasGivenUp' | 'isHeld' | 'skipped' | 'stoppedSites'
>;

interface PhaseFacts extends ServiceHealth {
  readonly service: ServiceRecord;
  /** The instances that are not stopping. */
  readonly kept: readonly InstanceRecord[];
  readonly wanted: number;
  readonly isEverywhere: boolean;
  readonly context: ViewContext;
}

const NO_USERS = 'has no users; the next DNS query starts an instance';
/** The number of skipped places whose reasons a view contains. */
const SKIPPED_SHOWN = 20;

export function phaseOf(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  wanted: number,
  context: ViewContext,
): PhaseView {
  if (service.deleting) return { phase: 'STOPPING', reason: explainDeletion(instances, context) };
  if (isRemoved(service)) return phaseOfRemoved(service, instances, context);
  const isStopped = (one: InstanceRecord) => stoppedBy(context, one) !== undefined;
  const stopped = instances.filter((one) => one.leaving === null && isStopped(one));
  if (stopped.length === 0 && (!stopOf(service) || instances.some((one) => one.leaving === null)))
    return withCompletion(phaseOfActive(service, instances, wanted, context), instances, context);
  const sites = stopped.filter((one) => context.observations.reportOf(one)?.stoppedBy);
  const stoppedSites =
    sites.length > 0 ? [...new Set(sites.map(({ child }) => child ?? ''))] : undefined;
  const active = instances.filter((one) => !isStopped(one));
  if (active.every(({ leaving }) => leaving !== null))
    return { ...phaseOfStopped(service, stopped, instances, context), stoppedSites };
  // The phase is that of the other places, and the stopped ones count as skipped.
  const places = stopped.filter(({ id }) => context.state.successorOf(id) === null);
  const rest = phaseOfActive(service, active, wanted - places.length, context);
  const reasons = explainStopped(places, context);
  const skipped = (rest.skipped || rest.phase === 'RUNNING') && {
    count: (rest.skipped?.count ?? 0) + places.length,
    reasons: [...(rest.skipped?.reasons ?? []), ...reasons].slice(0, SKIPPED_SHOWN),
  };
  // An operator may have stopped the very instance whose failure halts the rollout.
  const halted = rest.halted || storedHaltOf(context.state, service, stopped);
  if (halted && !rest.halted)
    return { phase: 'DEGRADED', reason: `${halted}; the rollout is halted`, halted, stoppedSites };
  const reason = [rest.reason, listNames(reasons)].filter((part) => part !== '').join('; ');
  return { ...rest, reason, skipped: skipped || undefined, stoppedSites };
}

function withCompletion(
  view: PhaseView,
  instances: readonly InstanceRecord[],
  { observations }: ViewContext,
): PhaseView {
  if (view.phase !== 'RUNNING') return view;
  const kept = instances.filter(({ leaving }) => leaving === null);
  const isCompleted = kept.length > 0 && kept.every((one) => observations.isCompleted(one));
  return isCompleted ? { ...view, phase: 'COMPLETED' } : view;
}

/** The phase of a service that the current version of its application does not have. */
function phaseOfRemoved(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  context: ViewContext,
): PhaseView {
  const reason = 'is not part of the current version of its application';
  const left = instances.filter((one) => !context.observations.isCompleted(one));
  const halted = explainHalt(service, instances, context) || undefined;
  if (halted) return { phase: 'DEGRADED', reason: `${halted}; the rollout is halted`, halted };
  if (left.length === 0) return { phase: 'TERMINATED', reason };
  const skipped = left.filter((one) => !canProgress(context, one, false));
  const reasons = skipped.slice(0, SKIPPED_SHOWN).map((one) => explainSkipped(one, context));
  const isDone = skipped.length === left.length;
  const isKept = left.every(({ stays }) => stays === 'pinned' || stays === 'rolledBack');
  return {
    phase: isKept ? 'RUNNING' : 'STOPPING',
    reason: isKept ? `${reason}, but ${listNames(reasons)}` : reason,
    skipped: isDone ? { count: left.length, reasons } : undefined,
  };
}

/** The phase of a service all of whose instances are meant to be stopped. */
function phaseOfStopped(
  service: ServiceRecord,
  stopped: readonly InstanceRecord[],
  instances: readonly InstanceRecord[],
  context: ViewContext,
): PhaseView {
  const stop = stopOf(service);
  const reason = stop ? describeStop(stop.by) : listNames(explainStopped(stopped, context));
  // An instance that is leaving, for example after a drain, may still be writing to its volume.
  if (instances.some((one) => isStillRunning(context, one))) return { phase: 'STOPPING', reason };
  const isUnconfirmed = (one: InstanceRecord) =>
    context.observations.reportOf(one)?.state !== 'STOPPED';
  const offline = [...new Set(stopped.filter(isUnconfirmed).flatMap(({ child }) => child ?? []))];
  if (offline.length === 0) return { phase: 'STOPPED', reason };
  const reasons = offline.slice(0, SKIPPED_SHOWN).map((child) => describeOffline(child, context));
  return {
    phase: 'STOPPED',
    reason: `${reason}; offline, and may still run: ${listNames(offline)}`,
    skipped: { count: offline.length, reasons },
  };
}

function explainStopped(stopped: readonly InstanceRecord[], context: ViewContext): string[] {
  const explain = (one: InstanceRecord) =>
    describeProblem(
      { place: one.child ?? '', reason: describeStop(stoppedBy(context, one) ?? '') },
      context,
      true,
    );
  return [...new Set(stopped.map(explain))];
}

/** The phase of the instances that are meant to run. */
function phaseOfActive(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  wanted: number,
  context: ViewContext,
): PhaseView {
  const kept = instances.filter((instance) => instance.leaving === null);
  const spec = must(service.specs.get(service.generation), 'current spec');
  const isEverywhere = isForEachPlace(spec);
  if (spec.selfOrganising && wanted === 0 && kept.length === 0)
    return { phase: 'RUNNING', reason: NO_USERS };
  if (isEverywhere && wanted === 0) {
    const reason =
      explainWaitingCopies(service, context) ||
      explainPendingLabels(context, spec, service) ||
      explainNoPlace(spec, context);
    return { phase: 'REQUESTED', reason };
  }
  const facts = { ...assessHealth(kept, context), service, kept, wanted, isEverywhere, context };
  const halted = explainHalt(service, kept, context);
  if (hasFailed(facts))
    return {
      phase: 'FAILED',
      reason: causeOf(facts),
      halted,
      hasGivenUp: hasGivenUp(facts) || undefined,
    };
  if (halted !== '')
    return { phase: 'DEGRADED', reason: `${halted}; the rollout is halted`, halted };
  const silence = explainSilence(context.state, service);
  if (silence !== '') return { phase: 'UPDATING', reason: silence };
  const skipped = findSkipped(facts);
  const view = phaseOfUpdate(facts, skipped !== undefined) ?? phaseWithoutUpdate(facts, instances);
  const own = ownFailureOf(context.state, service) ?? '';
  // A site keeps its rollback when only the values of other sites change.
  const rollbacks = view.phase === 'RUNNING' ? explainRollbacks(service, kept, context) || own : '';
  if (rollbacks === '') return { ...view, skipped };
  const count = kept.filter((one) => reportedRollback(context, one)).length + Number(own !== '');
  return { phase: 'DEGRADED', reason: rollbacks, skipped: { count, reasons: [rollbacks] } };
}

/**
 * Whether nothing serves because something has failed. A lost node counts as a failure, but a site
 * keeps running while it is offline (health/offline-is-not-down).
 */
function hasFailed({ context, problems, serving }: PhaseFacts): boolean {
  const { observations, state } = context;
  const isNodeLost = ({ instance, place }: InstanceProblem) =>
    state.children.get(place)?.record.kind === 'node'
      ? instance.lost
      : observations.hasSession(place) && observations.reportOf(instance)?.state === 'LOST';
  return serving === 0 && problems.some((one) => one.kind === 'down' || isNodeLost(one));
}

function hasGivenUp(facts: PhaseFacts): boolean {
  const { context, kept, service } = facts;
  const isFinal = (one: InstanceRecord) =>
    context.observations.reportOf(one)?.isFinal && !isOutdated(one, facts);
  return !isOnTrial(service) && kept.every(isFinal);
}

function causeOf({ context, isEverywhere, problems }: PhaseFacts): string {
  return describeProblems(problems, context, isEverywhere);
}

function isOutdated(instance: InstanceRecord, { context, service }: PhaseFacts): boolean {
  const wanted = wantedGeneration(service, context.state.assignmentOf(instance));
  const isKept = instance.stays === 'pinned' || instance.stays === 'rolledBack';
  const generation = isKept
    ? instance.generation
    : (ownGenerationFor(context.state, instance) ?? wanted);
  return instance.generation !== generation || isUpdatingCopies(instance, context.observations);
}

/** Null if no update is under way. `isDone` means that only skipped places lack the version. */
function phaseOfUpdate(facts: PhaseFacts, isDone: boolean): PhaseView | null {
  const { context, isEverywhere, kept, problems, service } = facts;
  const hold = describeHold(service, context);
  // The root shows the progress of its sites first.
  const isAtSites = (one: InstanceRecord) =>
    !isOnOwnNodes(context.state, one) && isOutdated(one, facts);
  if (hold && (service.owner === 'parent' || (hold.cause !== 'release' && !kept.some(isAtSites))))
    return problems.length > 0
      ? { phase: 'DEGRADED', reason: causeOf(facts) }
      : { phase: 'UPDATING', reason: hold.reason, isHeld: isReadyWhileHeld(facts) || undefined };
  if (!kept.some((one) => isOutdated(one, facts))) {
    // `apply --wait` must not report success while the version can still be rolled back.
    if (isDone || !isOnTrial(service)) return null;
    if (!isEverywhere)
      return problems[0]?.kind === 'starting'
        ? { phase: 'UPDATING', reason: causeOf(facts) }
        : null;
    const reason =
      causeOf(facts) ||
      explainWaves(rolloutOf(context.state, service)) ||
      'waiting for the new version to stay ready everywhere';
    return { phase: 'UPDATING', reason };
  }
  const obstacle = findObstacle(facts);
  const lacksInput = () => findSkippedSites(context.state, service).size > 0;
  const phase = isDone && (problems.length > 0 || lacksInput()) ? 'DEGRADED' : 'UPDATING';
  const canary = obstacle === undefined && !isDone ? canaryReason(service) : '';
  const site = kept.find((instance) => isUpdatingCopies(instance, context.observations));
  if (canary !== '' && !site) return { phase, reason: canary };
  if (isEverywhere) return { phase, reason: reasonOfUpdate(facts, obstacle) };
  if (obstacle) return { phase, reason: describeProblem(obstacle, context, false) };
  return {
    phase,
    reason: site
      ? reasonOfCopies(site, context)
      : causeOf(facts) || explainWaves(rolloutOf(context.state, service)),
  };
}

/** Whether a site has nothing left to do until it may switch to its parent's next release. */
function isReadyWhileHeld({ context: { observations, state }, kept, service }: PhaseFacts) {
  const isSettled = (one: InstanceRecord) =>
    isHeldInstance(state, one) || observations.isReady(one);
  return service.owner === 'parent' && awaitsSwitch(state, service) && kept.every(isSettled);
}

/** The problem that an update is waiting for. An offline place is none, because it is skipped. */
function findObstacle(facts: PhaseFacts): InstanceProblem | undefined {
  const { context, kept, service } = facts;
  const problems = kept
    .flatMap((instance) => findProblem(instance, context) ?? findWaitAtSite(instance, facts) ?? [])
    .filter(({ kind, reason }) => kind !== 'offline' && reason !== '');
  const ofUpdate = problems.filter(({ instance }) => instance.generation === service.generation);
  return ofUpdate.find(({ kind }) => kind !== 'starting') ?? ofUpdate[0] ?? problems[0];
}

/** What the update waits for at a site whose old version still serves. */
function findWaitAtSite(
  instance: InstanceRecord,
  { context: { observations }, isEverywhere }: PhaseFacts,
): InstanceProblem | undefined {
  const place = instance.child ?? '';
  const { hold, isDeferred, reason = '', updateFailures } = observations.reportOf(instance) ?? {};
  const isWaiting = hold || (isEverywhere && updateFailures !== undefined && !isDeferred);
  if (!isWaiting || hold?.cause === 'release' || !observations.hasSession(place)) return undefined;
  return { kind: updateFailures ? 'down' : 'starting', instance, place, reason };
}

function reasonOfCopies(site: InstanceRecord, context: ViewContext): string {
  const { reason } = stateOf(site, context);
  return `${site.child} replaces its instances${reason === '' ? '' : `; ${reason}`}`;
}

/** For a service with one instance per place: the cause of a delay, and the progress. */
function reasonOfUpdate(facts: PhaseFacts, obstacle: InstanceProblem | undefined): string {
  const { context, kept } = facts;
  const places = kept.filter(({ id }) => context.state.successorOf(id) === null);
  const missing = places.filter(
    (one) =>
      one.stays === 'pinned' ||
      ownGenerationFor(context.state, one) !== undefined ||
      isOutdated(one, facts) ||
      !context.observations.isReady(one),
  );
  const deferred = missing.find((one) => isSkipped(one, facts));
  const cause = obstacle
    ? describeProblem(obstacle, context, true)
    : causeOf(facts) || (deferred ? explainSkipped(deferred, context) : '');
  const names = missing.map(({ child, place }) => child || place || 'its own nodes');
  const parts = [
    cause,
    explainWaves(rolloutOf(context.state, facts.service)),
    `${places.length - missing.length} of ${places.length} have the new version`,
    names.length > 0 ? `not yet: ${listNames(names)}` : '',
  ];
  return parts.filter((part) => part !== '').join('; ');
}

function phaseWithoutUpdate(facts: PhaseFacts, instances: readonly InstanceRecord[]): PhaseView {
  const { context, isEverywhere, kept, problems, serving, wanted } = facts;
  const reason = causeOf(facts);
  // A move has no successor yet while the policy module is being queried.
  const isMoving = (one: InstanceRecord) =>
    (one.move !== null && !one.lost) ||
    (context.state.successorOf(one.id) !== null && stateOf(one, context).state === 'MIGRATING');
  if (kept.some(isMoving))
    return { phase: 'MIGRATING', reason: findObstacle(facts)?.reason ?? reason };
  const isUnplaced = ({ instance, kind }: InstanceProblem) =>
    kind === 'unplaced' || (kind === 'starting' && instance.child === null);
  if (wanted > 0 && serving === 0 && problems.every(isUnplaced))
    return { phase: 'REQUESTED', reason };
  if (problems.some(({ kind }) => kind !== 'starting')) return { phase: 'DEGRADED', reason };
  if (serving >= wanted) {
    const isShrinking = (one: InstanceRecord) =>
      !isEverywhere && one.leaving !== null && stateOf(one, context).state === 'SCALING';
    return { phase: instances.some(isShrinking) ? 'SCALING' : 'RUNNING', reason: '' };
  }
  const isAdded = ({ instance: { createdAtMs, replaces } }: InstanceProblem) =>
    replaces === null && createdAtMs > (kept[0]?.createdAtMs ?? createdAtMs);
  const isGrowing = !isEverywhere && serving > 0 && problems.every(isAdded);
  return { phase: isGrowing ? 'SCALING' : 'STARTING', reason };
}

/** The places that lack the current version, if the rollout has skipped every one of them. */
function findSkipped(facts: PhaseFacts): ServiceView['skipped'] {
  const { context, isEverywhere, kept, service, wanted } = facts;
  const { observations, state } = context;
  const places = kept.filter(({ id }) => state.successorOf(id) === null);
  const missing = places.filter(
    (one) =>
      isOutdated(one, facts) ||
      !observations.isReady(one) ||
      observations.reportOf(one)?.problem !== undefined ||
      state.instances.get(one.replaces ?? '')?.leaving === null,
  );
  if (missing.length === 0 || places.length < wanted) return undefined;
  if (!missing.every((one) => isSkipped(one, facts))) return undefined;
  const isUpdated = (one: InstanceRecord) =>
    !isOutdated(one, facts) &&
    observations.isReady(one) &&
    observations.hasSession(one.child ?? '');
  const awaitsPerson = (one: InstanceRecord) =>
    (explainSkippedSite(state, one) ?? AWAITS_CONVERSION) !== AWAITS_CONVERSION ||
    (isOutdated(one, facts) && awaitsData(explainSkipped(one, context)));
  // Without any result, wait until the sites count as lost: they may just be reconnecting.
  const isFinal = places.some(isUpdated)
    ? !isEverywhere || !isOnTrial(service)
    : missing.every(
        (one) => isLongOffline(one.child ?? one.place ?? '', context) || awaitsPerson(one),
      );
  if (!isFinal) return undefined;
  const reasons = missing.slice(0, SKIPPED_SHOWN).map((one) => explainSkipped(one, context));
  return { count: missing.length, reasons };
}

/** Whether the instance cannot make progress until its place, or a node there, is available. */
function isSkipped(instance: InstanceRecord, facts: PhaseFacts): boolean {
  const { context, isEverywhere, service } = facts;
  const { observations, state } = context;
  const kind = findProblem(instance, context)?.kind;
  if (kind === 'down' || instance.stays === 'behind') return false;
  const isAtSite = state.children.get(instance.child ?? '')?.record.kind === 'cluster';
  if (!isEverywhere && !isAtSite) return false;
  const isCurrent = instance.generation === service.generation;
  const isRestReady = observations.isReady(instance) && !isOutdated(instance, facts);
  // With a fixed count, only an instance that its data ties to the site stays there.
  if (kind === 'offline' && (isRestReady || !canProgress(context, instance, false))) return true;
  return !canProgress(context, instance, isCurrent);
}

export function explainSkipped(instance: InstanceRecord, context: ViewContext): string {
  const place = instance.child ?? instance.place ?? '';
  if (instance.stays === 'pinned') return `${place} is pinned`;
  if (instance.stays === 'deselected') return `${place} is ${DESELECTED}`;
  if (instance.stays === 'restoring') return `${place} is ${RESTORING}`;
  if (instance.stays === 'rolledBack') return `${place} has been rolled back`;
  const lack = explainSkippedSite(context.state, instance);
  if (lack !== null) return `${place || context.state.name} ${lack}`;
  const service = must(context.state.services.get(instance.service), 'service');
  for (const [path, problem] of findSkippedSites(context.state, service))
    if (path.startsWith(`${place}/`)) return `${path} ${problem}`;
  const isOnline = context.observations.hasSession(place);
  if (!isOnline && !instance.lost && place !== '') return describeOffline(place, context);
  const reason =
    findProblem(instance, context)?.reason ||
    findFaultOn(context, place, instance.service)?.detail ||
    stateOf(instance, context).reason;
  return describeProblem(
    { place, reason: reason || explainUnavailable(context, place) },
    context,
    true,
  );
}

export function canaryReason({ generation, key, promoted, specs }: ServiceRecord): string {
  const isCanary = specs.get(generation)?.update.strategy === 'canary' && promoted !== generation;
  return isCanary
    ? `paused after its canary instance: tendril rollout promote ${key}, or tendril rollback ${key}`
    : '';
}

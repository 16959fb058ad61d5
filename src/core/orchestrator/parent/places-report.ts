import { isDeferred } from '../../../services/conditions/core/excuses.ts';
import { findFaultOn } from '../../../services/conditions/core/steering.ts';
import { wantedGeneration, wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { explainNoInstance } from '../../../services/reconcile/core/places.ts';
import { findProblem } from '../../../services/reconcile/core/service-health.ts';
import {
  canProgress,
  explainUnavailable,
  isAvailable,
} from '../../../services/rollouts/core/availability.ts';
import { isUpdatingCopies } from '../../../services/rollouts/core/site-progress.ts';
import { limits } from '../../base/limits/limits.ts';
import { type InstanceReport, reportedReason } from '../../model/messages/messages.ts';
import { OWN_NODES } from '../../model/spec/replica-count.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { AssignmentRecord, InstanceRecord, ServiceRecord } from '../state/records.ts';
import { endpointsOf, stateOf, type ViewContext } from '../views/views.ts';

type PlacesReport = Pick<
  InstanceReport,
  | 'state'
  | 'reason'
  | 'endpoints'
  | 'restarts'
  | 'isDeferred'
  | 'isFinal'
  | 'isQueued'
  | 'updateFailures'
>;

/**
 * Builds the report for a `per-node` or `per-site` assignment. Instances on offline, cordoned or
 * faulty children are ignored, because a rollout must not wait for them.
 */
export function stateOfPlaces(
  service: ServiceRecord,
  assignment: AssignmentRecord,
  context: ViewContext,
): PlacesReport {
  const { observations, state } = context;
  const generation = wantedGeneration(service, assignment);
  const kept = state.instancesOfAssignment(assignment.id).filter(({ leaving }) => leaving === null);
  if (kept.length === 0)
    return stateWithoutInstances(service.key, wantedSpec(service, assignment), context);
  const isPresent = (instance: InstanceRecord) => instance.generation === generation;
  const isDone = (one: InstanceRecord) =>
    isPresent(one) &&
    observations.isReady(one) &&
    !isDeferred(context, one) &&
    !isUpdatingCopies(one, observations);
  const here = kept.filter(
    ({ child, lost }) => !lost && (child === null || observations.hasSession(child)),
  );
  const endpoints = here.flatMap((one) => endpointsOf(one, context)).slice(0, limits.ports);
  const active = here.filter((one) => canProgress(context, one, isPresent(one)));
  // A site that is adding instances for its load still serves, and must not hold up a rollout.
  const { min = Number.POSITIVE_INFINITY } = wantedSpec(service, assignment).autoscale ?? {};
  const hasEnough = active.filter((one) => one.place === OWN_NODES && isDone(one)).length >= min;
  const isAdded = (one: InstanceRecord) =>
    hasEnough &&
    one.place === OWN_NODES &&
    one.replaces === null &&
    isPresent(one) &&
    findProblem(one, context)?.kind === 'starting';
  const unready = active.filter((one) => !isDone(one) && !isAdded(one));
  // Prefer a successor, whose state is more informative than that of an instance waiting to be
  // replaced.
  const first = unready.find(isPresent) ?? unready[0];
  if (!first) {
    // Pinned and deselected sites alone must not make the version look as if it had run.
    const due = here.some(isDone) ? here.filter(({ stays }) => !stays || stays === 'behind') : here;
    const waiting = here.length === 0 ? kept : due.filter((one) => !isDone(one) && !isAdded(one));
    const deferred = waiting.find((one) => isDeferred(context, one)) ?? waiting[0];
    // The reason of an instance that is still starting is not a warning.
    const reason = describeWarnings(
      here.filter((one) => !isAdded(one)),
      context,
    );
    const isCompleted = here.length > 0 && here.every((one) => observations.isCompleted(one));
    const done = {
      state: isCompleted ? 'COMPLETED' : 'RUNNING',
      reason,
      endpoints,
      restarts: 0,
    } as const;
    return deferred ? { ...done, ...stateOfDeferred(deferred, kept, isPresent, context) } : done;
  }
  return { ...stateOfUnready(first, { active, unready }, isPresent, context), endpoints };
}

/** Builds the report for an assignment whose instance `first` has yet to run the version. */
function stateOfUnready(
  first: InstanceRecord,
  { active, unready }: Record<'active' | 'unready', readonly InstanceRecord[]>,
  isPresent: (instance: InstanceRecord) => boolean,
  context: ViewContext,
): Omit<PlacesReport, 'endpoints'> {
  const { observations, state } = context;
  const problem = stateOf(first, context).reason;
  // The parent would blame the new version for the failures of the program that it replaces.
  const report = isPresent(first) ? observations.reportOf(first) : undefined;
  const { length: count } = active.filter(({ id }) => state.successorOf(id) === null);
  const progress = `${active.length - unready.length} of ${count} instances are ready`;
  // The cause comes first, because tables show only the start of a reason.
  const ofSeveral = problem ? `${problem} (${first.id}; ${progress})` : progress;
  const hasFailed = report?.state === 'FAILED';
  const isServing = unready.every((one) =>
    [one, state.instances.get(one.replaces ?? '')].some((it) => it && observations.isReady(it)),
  );
  const failures = report?.updateFailures ?? (hasFailed ? report.restarts + 1 : 0);
  return {
    state: isServing ? 'RUNNING' : hasFailed ? 'FAILED' : 'STARTING',
    updateFailures: isServing ? failures : report?.updateFailures,
    reason: reportedReason(count > 1 ? ofSeveral : problem),
    // Pass on the restart count, so that the parent can roll back a version whose instances keep
    // failing.
    restarts: report?.restarts ?? 0,
    isFinal: report?.isFinal,
    isQueued: observations.reportOf(first)?.isQueued,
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

function stateWithoutInstances(
  service: string,
  spec: ServiceSpec,
  context: ViewContext,
): PlacesReport {
  const blank = { state: 'SCHEDULED_CLUSTER', restarts: 0 } as const;
  const names = [...context.state.children.keys()];
  const unavailable = names.find((name) => !isAvailable(context, name));
  if (unavailable === undefined)
    return { ...blank, endpoints: [], reason: explainNoInstance(service, spec, context) };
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
  const fault = findFaultOn(context, child ?? '', waiting.service);
  const plain = waiting.stays === 'pinned' ? `${child} is pinned` : own.reason;
  const cause = fault ? `node ${fault.node}: ${fault.detail}` : plain;
  const reason = own.state === 'STOPPED' ? `${child}: ${own.reason}` : cause;
  const isRunning = kept.some((one) => context.observations.isReady(one));
  const isLost =
    kept.every((one) => one.lost || one.child === null) && kept.some((one) => one.lost);
  const isUpdating =
    !isPresent(waiting) || waiting.isStaging || isUpdatingCopies(waiting, context.observations);
  return {
    state: isRunning ? 'RUNNING' : isLost ? 'LOST' : own.state === 'FAILED' ? 'FAILED' : 'STARTING',
    reason: reportedReason(isChildOffline ? explainUnavailable(context, child) : reason),
    isDeferred: true,
    ...(isUpdating ? { updateFailures: 0 } : {}),
  };
}

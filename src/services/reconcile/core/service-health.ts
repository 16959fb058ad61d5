/**
 * Which of a service's instances serve, and why the others do not (ADR 0029). The phase of a
 * service, a cluster's report to its parent and the alerts all rest on this one assessment.
 *
 *  - health/offline-is-not-down: The last report of an offline site never counts as a failure.
 */

import { listNames } from '../../../core/base/list-names.ts';
import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import { AWAITS_CONVERSION } from '../../../core/model/sites/conversion-wait.ts';
import { OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import { describeOffline } from '../../../core/orchestrator/children/offline.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isHeldInstance } from '../../maintenance/core/switches.ts';
import { stoppedBy } from '../../rollouts/core/stops.ts';

/** In order of severity. `offline` includes a site whose nodes are all in maintenance. */
const PROBLEM_KINDS = ['down', 'unplaced', 'offline', 'starting'] as const;
const NO_REPLACEMENT = 'no replacement fits';

export interface InstanceProblem {
  readonly kind: (typeof PROBLEM_KINDS)[number];
  readonly instance: InstanceRecord;
  /** The child that runs the instance or has to run it. Empty if any child could. */
  readonly place: string;
  /** May be empty for an instance that is starting. */
  readonly reason: string;
}

export interface ServiceHealth {
  /** How many instances serve. An instance and its successor count as one. */
  readonly serving: number;
  /** The most severe problem comes first. */
  readonly problems: readonly InstanceProblem[];
}

export function assessHealth(
  instances: readonly InstanceRecord[],
  context: ViewContext,
): ServiceHealth {
  const { observations, state } = context;
  const problems: InstanceProblem[] = [];
  let serving = 0;
  for (const instance of instances) {
    if (instance.leaving !== null || state.successorOf(instance.id)?.leaving === null) continue;
    if (stoppedBy(context, instance) !== undefined) continue; // it is meant not to serve
    const replaced = state.instances.get(instance.replaces ?? '');
    const old = replaced?.leaving === null ? replaced : undefined;
    if (!old && isHeldInstance(state, instance)) continue; // it is not meant to serve yet
    const ready = [instance, old].find((one) => one && observations.isReady(one));
    const problem = ready ? findProblem(ready, context) : findProblemOfPair(instance, old, context);
    const isPartial = !instance.lost && observations.reportOf(instance)?.problem?.isPartial;
    if (ready || isPartial) serving += 1;
    if (problem) problems.push(problem);
  }
  const rankOf = ({ kind }: InstanceProblem) => PROBLEM_KINDS.indexOf(kind);
  return { serving, problems: problems.sort((a, b) => rankOf(a) - rankOf(b)) };
}

/** Until a successor has had its chance to run, the problem is that of the instance it replaces. */
function findProblemOfPair(
  instance: InstanceRecord,
  old: InstanceRecord | undefined,
  context: ViewContext,
): InstanceProblem | null {
  const own = findProblem(instance, context);
  const earlier = old && own?.kind !== 'down' ? findProblem(old, context) : null;
  if (!earlier || earlier.kind === 'starting') return own;
  // The report of a site may already say that no replacement fits there.
  if (own?.kind !== 'unplaced' || earlier.reason.includes(NO_REPLACEMENT)) return earlier;
  return { ...earlier, reason: `${earlier.reason}; ${NO_REPLACEMENT}: ${own.reason}` };
}

export function findProblem(
  instance: InstanceRecord,
  context: ViewContext,
): InstanceProblem | null {
  const { observations } = context;
  const report = observations.reportOf(instance);
  const isReady = observations.isReady(instance);
  // A site that was ready stays so until it is lost, so a short outage of its link changes nothing.
  if (isReady && !report?.problem) return null;
  const place = instance.child ?? (instance.place === OWN_NODES ? '' : (instance.place ?? ''));
  const found = (kind: InstanceProblem['kind'], reason: string) => ({
    kind,
    instance,
    place,
    reason,
  });
  const { reason, state } = stateOf(instance, context);
  if (instance.lost) return found('offline', reason);
  if (place !== '' && !observations.hasSession(place))
    return found('offline', describeOffline(place, context));
  if (report?.problem) return found(report.problem.kind, report.problem.reason);
  if (state === 'FAILED' || report?.state === 'RUNNING') return found('down', reason);
  if (report?.lastFailure && report.restarts > 0) return found('down', report.lastFailure.reason);
  if (state === 'LOST' || report?.isDeferred) return found('offline', reason);
  const hasCause = reason !== '' && !reason.includes(AWAITS_CONVERSION);
  const isUnplaced = (state === 'REQUESTED' || state === 'REFUSED') && hasCause;
  return found(isUnplaced ? 'unplaced' : 'starting', reason);
}

/**
 * The part of a cluster's report that says what is wrong with the instances that it runs for one
 * assignment. A single state cannot say that nine sites of a region serve and the tenth does not.
 */
export function reportProblem(
  instances: readonly InstanceRecord[],
  context: ViewContext,
): Pick<InstanceReport, 'problem'> {
  const { problems, serving } = assessHealth(instances, context);
  const kind = problems[0]?.kind;
  if (kind === undefined || kind === 'starting') return {};
  const reason = reportedReason(describeProblems(problems, context, instances.length > 1));
  return { problem: { kind, reason, isPartial: serving > 0 } };
}

/**
 * Describes the first problem in full, because tables show only the start of a reason, and then
 * lists the other places. `namesNodes` puts a node's name before its problem, as a site's always
 * is.
 */
export function describeProblems(
  problems: readonly InstanceProblem[],
  context: ViewContext,
  namesNodes: boolean,
): string {
  const first = problems.find(({ reason }) => reason !== '');
  if (!first) return '';
  const parts = [describeProblem(first, context, namesNodes)];
  for (const kind of ['down', 'unplaced', 'offline'] as const) {
    const others = problems.filter(
      (one) => one.kind === kind && one.place !== '' && one.place !== first.place,
    );
    const [other] = others;
    if (!other) continue;
    const places = [...new Set(others.map(({ place }) => place))];
    const isOfPlace = kind !== 'offline' || !context.observations.hasSession(other.place);
    if (kind !== first.kind && places.length === 1)
      parts.push(describeProblem(other, context, true));
    else parts.push(`also ${isOfPlace ? kind : 'affected'}: ${listNames(places)}`);
  }
  return parts.join('; ');
}

export function describeProblem(
  { place, reason }: Pick<InstanceProblem, 'place' | 'reason'>,
  { state }: ViewContext,
  namesNodes: boolean,
): string {
  const isSite = state.children.get(place)?.record.kind === 'cluster';
  const isNamed = [`${place} `, `${place}: `, `waiting for ${place},`].some((one) =>
    reason.startsWith(one),
  );
  return place === '' || isNamed || !(isSite || namesNodes) ? reason : `${place}: ${reason}`;
}

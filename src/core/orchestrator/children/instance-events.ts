/** Creates the events of an instance: that it runs, has failed or has to stop, and why. */

import { findRevisionOf } from '../../../releases/core/numbers.ts';
import {
  describePreemption,
  eventsOfPreemption,
  preemptionOf,
} from '../../../services/preemption/core/displaced.ts';
import { describeRollback } from '../../../services/rollouts/core/describe-rollback.ts';
import { must, unreachable } from '../../base/assert.ts';
import { isEqual } from '../../base/equal.ts';
import type { InstanceReport } from '../../model/messages/messages.ts';
import { isForEachPlace } from '../../model/spec/replica-count.ts';
import { STOP_EVENT } from '../../model/views/views.ts';
import type { OrchestratorContext } from '../context.ts';
import { type Changes, withActor } from '../state/changes.ts';
import type { InstanceRecord, ServiceRecord, StopReason } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

/** The clock of a node may be ahead of the clock of its orchestrator by this much. */
const CLOCK_SKEW_MS = 2_000;

const NOT_NEEDED = 'it is no longer needed';

export function noteStop(
  state: OrchestratorState,
  instance: InstanceRecord,
  leaving: StopReason,
  changes: Changes,
): void {
  const cause = stopCause(state, instance, leaving);
  const successor = state.successorOf(instance.id);
  const takeover = successor && leaving !== 'deleting' ? `; ${successor.id} replaces it` : '';
  const level = leaving === 'preempted' ? 'warning' : 'info';
  changes.event(`instance/${instance.id}`, `${STOP_EVENT}${cause}${takeover}`, level);
}

function stopCause(
  state: OrchestratorState,
  instance: InstanceRecord,
  leaving: StopReason,
): string {
  const service = must(state.services.get(instance.service), `service ${instance.service}`);
  if (leaving === 'idle') return instance.child === null ? 'no node can run it' : 'it had no users';
  if (state.assignmentOf(instance)?.removal) return 'the parent stopped it';
  if (service.deleting) return withActor('the service was deleted', service.deletedBy);
  const child = state.children.get(instance.child ?? '');
  const drain = child?.draining && withActor(`${instance.child} is drained`, child.drainedBy);
  switch (leaving) {
    case 'scaling':
      if (isForEachPlace(state.specOf(instance)))
        return drain || 'its node or site no longer needs an instance';
      return withActor(`the service was scaled to ${service.replicas}`, service.scaledBy);
    case 'updating':
      return withActor(updateCause(state, service), service.updatedBy);
    case 'migrating':
      return (!instance.move && drain) || withActor('it was migrated', instance.move?.actor);
    case 'replaced':
      return `${instance.child} was offline`;
    case 'surplus':
      // This is the new instance of an update that failed, or that a later version superseded.
      if (instance.replaces !== null && instance.generation !== service.generation)
        return withActor(updateCause(state, service), service.updatedBy);
      return NOT_NEEDED;
    case 'deleting':
      return NOT_NEEDED;
    case 'preempted':
      return describePreemption(instance.id, must(preemptionOf(state, instance), 'a preemption'));
    default:
      return unreachable(leaving);
  }
}

function updateCause(state: OrchestratorState, service: ServiceRecord): string {
  const { cause, setting, version } = findRevisionOf(state, service, service.generation) ?? {};
  if (service.restartedAt === service.generation) return 'the service was restarted';
  if (cause === 'rollback') return `rollback to version ${version}`;
  if (cause === 'failure') return `an update failed, rollback to version ${version}`;
  return setting ? `change of ${setting}` : `update to version ${version}`;
}

/**
 * The minimum time between two events for the same warning, so that a flapping warning does not
 * flood the events.
 */
const SAME_WARNING_MS = 3_600_000;

/** Adds the events for the differences between two reports. */
export function noteReport(
  context: OrchestratorContext,
  child: string,
  report: InstanceReport,
  before: InstanceReport | undefined,
): void {
  const { id, node, reason, ready, restarts, state } = report;
  const subject = `instance/${id}`;
  const where = pathOf(child, node);
  const hasFailed = noteFailure(context, child, report, before);
  // While an instance is not ready, each failed check may have a different reason.
  const isKnown =
    before?.state === state &&
    before.ready === ready &&
    before.restarts === restarts &&
    before.node === node;
  // While a cluster updates without a failure, its reason says what the successor is waiting for.
  const isProgress = report.updateFailures === 0 && !report.isDeferred && ready !== false;
  const warning = isProgress ? '' : reason;
  const message = `${ready === false ? 'not ready' : 'running'} on ${where}${warning === '' ? '' : `: ${warning}`}`;
  // A warning can also begin while the instance runs, for example about its disk use.
  const hasNewWarning =
    ready !== false &&
    warning !== '' &&
    reason !== before?.reason &&
    !context.hasEvent({ subject, message }, context.nowMs - SAME_WARNING_MS);
  notePreemptionBelow(context, child, report, before);
  const { rolledBack } = report;
  if (rolledBack && rolledBack.version !== before?.rolledBack?.version) {
    const event = { subject: `cluster/${child}`, message: `${id} ${describeRollback(rolledBack)}` };
    context.addEvent({ level: 'warning', ...event });
  }
  if (state === 'RUNNING' && report.problem?.kind !== 'offline' && (!isKnown || hasNewWarning))
    context.addEvent({
      level: warning === '' ? 'info' : 'warning',
      subject,
      message,
    });
  if (state === 'COMPLETED' && !isKnown)
    context.addEvent({
      level: reason === '' ? 'info' : 'warning',
      subject,
      message: `completed on ${where}${reason === '' ? '' : `: ${reason}`}`,
    });
  if (state === 'REFUSED' || (state === 'FAILED' && !hasFailed))
    context.addEvent({ level: 'warning', subject, message: `${state} on ${where}: ${reason}` });
}

/** Repeats the events of a preemption in a cluster, with the ids that this orchestrator uses. */
function notePreemptionBelow(
  context: OrchestratorContext,
  child: string,
  { id, preemption: reported }: InstanceReport,
  before: InstanceReport | undefined,
): void {
  if (!reported || reported.atMs === before?.preemption?.atMs) return;
  // A child must not add events to the instances of other children.
  const isKnown = context.state.instances.get(reported.by ?? '')?.child === child;
  const preemption = isKnown ? reported : { ...reported, by: undefined };
  const message = `${describePreemption(id, preemption)} on ${child}`;
  context.addEvent({ level: 'warning', subject: `instance/${id}`, message });
  for (const event of eventsOfPreemption(id, preemption, `cluster/${child}`))
    context.addEvent(event);
}

function pathOf(child: string, node: string): string {
  return node ? `${child}/${node}` : child;
}

/**
 * Adds an event for a failure that `before` did not contain, and returns whether the failure is
 * new. A node restarts an instance immediately after its first failure, so the state FAILED may
 * never be reported. `isLate` means that the report is part of a hello, so the failure may be old.
 */
export function noteFailure(
  context: OrchestratorContext,
  child: string,
  { id, lastFailure, node }: InstanceReport,
  before: InstanceReport | undefined,
  isLate = false,
): boolean {
  if (!lastFailure || isEqual(lastFailure, before?.lastFailure)) return false;
  const subject = `instance/${id}`;
  const message = `FAILED on ${pathOf(child, node)}: ${lastFailure.reason}`;
  // After a restart of this orchestrator or of a cluster, an earlier failure is reported again.
  const mayBeOld = (before?.lastFailure?.atMs ?? Number.POSITIVE_INFINITY) > lastFailure.atMs;
  if (mayBeOld && context.hasEvent({ subject, message }, lastFailure.atMs - CLOCK_SKEW_MS))
    return false;
  const atMs = isLate ? Math.min(lastFailure.atMs, context.nowMs) : context.nowMs;
  context.addEvent({ level: 'warning', subject, message }, atMs);
  return true;
}

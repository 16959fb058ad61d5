/** What a site tells its parent and its users about a version that it holds. */
import { showsProgress } from '../../../core/model/download-progress.ts';
import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import type { UpdateHold } from '../../../core/model/rollouts/maintenance.ts';
import type { AssignmentRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { findHold, findUnstaged } from './holds.ts';

/** The hold, whose reason also warns of a version that will not be able to start. */
export function describeHold(service: ServiceRecord, context: ViewContext): UpdateHold | undefined {
  const hold = findHold(context, service);
  const unstaged = hold && findUnstaged(context, service);
  if (!unstaged) return hold;
  const { reason, state } = stateOf(unstaged, context);
  if (showsProgress(reason))
    return { ...hold, reason: reportedReason(`${reason}; ${hold.reason}`) };
  if (reason === '' || (state !== 'FAILED' && unstaged.child !== null)) return hold;
  const name = context.state.services.get(unstaged.service)?.service;
  const problem = `${name} ${state === 'FAILED' ? 'cannot be staged' : 'does not fit'}: ${reason}`;
  return { ...hold, reason: reportedReason(`${problem}; ${hold.reason}`) };
}

/** A held assignment is queued, so the parent neither fails the version nor counts it as proven. */
export function reportHold(
  service: ServiceRecord,
  { generation, removal }: AssignmentRecord,
  context: ViewContext,
): Partial<InstanceReport> {
  const hold = removal || generation ? undefined : describeHold(service, context);
  if (!hold) return {};
  return { hold, reason: hold.reason, updateFailures: 0, isQueued: true, isFinal: undefined };
}

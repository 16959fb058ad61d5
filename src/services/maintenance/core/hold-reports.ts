/** What a site tells its parent and its users about a version that it holds. */

import { showsProgress } from '../../../core/model/download-progress.ts';
import { type InstanceReport, reportedReason } from '../../../core/model/messages/messages.ts';
import type { UpdateHold } from '../../../core/model/rollouts/maintenance.ts';
import type { AssignmentRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isQueued } from '../../../releases/core/site-record.ts';
import { NOT_TRIED_YET } from '../../rollouts/core/site-progress.ts';
import { currentVersion } from '../../rollouts/core/versions.ts';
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

/**
 * Attributes `problem` to the unfinished release if a later one is queued, because the
 * parent would otherwise show it as a problem of that later one.
 */
export function describeWaitingFix(
  state: OrchestratorState,
  service: ServiceRecord,
  problem: string,
): string | undefined {
  if (!isQueued(state, service) || currentVersion(service)?.outcome !== 'open') return undefined;
  const wait = 'waiting for the previous release (apply --now replaces it)';
  return reportedReason(problem ? `${wait}: ${problem}` : wait);
}

/** A held assignment is queued, so the parent neither fails the version nor counts it as proven. */
export function reportHold(
  service: ServiceRecord,
  { generation, removal }: AssignmentRecord,
  { reason }: Pick<InstanceReport, 'reason'>,
  context: ViewContext,
): Partial<InstanceReport> {
  if (removal || generation) return {};
  const hold = describeHold(service, context);
  const waiting = describeWaitingFix(context.state, service, reason);
  if (!hold) return waiting ? { reason: waiting } : {};
  return { hold, reason: hold.reason, ...NOT_TRIED_YET };
}

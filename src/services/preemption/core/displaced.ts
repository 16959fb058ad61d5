/**
 * What is known about a victim until its replacement has a place, and how users are told.
 *
 * Invariants:
 *  - preemption/no-failed-rollout: An instance that waits for a place after a preemption does not
 *    fail its version.
 *  - preemption/names-stay-private: The events and reasons of an instance name no instance of
 *    another namespace. Only the event of the node or cluster names both sides.
 */
import { scopeOfInstance } from '../../../core/access/scopes.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { assignmentIdOf } from '../../../core/base/ids.ts';
import type { Preemption } from '../../../core/model/messages/messages.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { NewEvent } from '../../../core/orchestrator/state/changes.ts';
import type { AssignmentRecord, InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

const PREEMPTED = 'preempted by ';

/** Remembers the preemption with the victim's assignment, or else with its service. */
export function notePreemption(
  state: OrchestratorState,
  victim: InstanceRecord,
  preemption: Preemption,
): void {
  const holder = state.assignmentOf(victim) ?? state.services.get(victim.service);
  if (holder) holder.preemption = preemption;
}

export function preemptionOf(
  state: OrchestratorState,
  instance: InstanceRecord,
): Preemption | undefined {
  return (state.assignmentOf(instance) ?? state.services.get(instance.service))?.preemption;
}

/** Whether the instance waits for a place after a preemption (preemption/no-failed-rollout). */
export function isDisplaced(state: OrchestratorState, instance: InstanceRecord): boolean {
  return instance.child === null && preemptionOf(state, instance) !== undefined;
}

/** The preemption of an assignment here or further down, with the id that the parent knows. */
export function reportPreemption(
  { id, preemption: own }: AssignmentRecord,
  { observations, state }: { observations: Observations; state: OrchestratorState },
): { readonly preemption: Preemption } | undefined {
  let latest = own;
  for (const instance of state.instancesOfAssignment(id)) {
    const { preemption } = observations.reportOf(instance) ?? {};
    if (preemption && preemption.atMs > (latest?.atMs ?? 0)) latest = preemption;
  }
  return latest && { preemption: { ...latest, by: assignmentIdOf(latest.by ?? '') } };
}

function isSameScope(a: string, b: string | undefined): boolean {
  return b !== undefined && isEqual(scopeOfInstance(a), scopeOfInstance(b));
}

/** Such as `preempted by triage-7 (priority 100)` (preemption/names-stay-private). */
export function describePreemption(victim: string, { by, priority }: Preemption): string {
  const name = isSameScope(victim, by) ? by : 'a service of another namespace';
  return `${PREEMPTED}${name} (priority ${priority})`;
}

/** Puts the preemption before the reason why an instance has no place. */
export function explainDisplaced(
  state: OrchestratorState,
  instance: InstanceRecord,
  reason: string,
): string {
  const preemption = preemptionOf(state, instance);
  if (!preemption) return reason;
  // A cluster that refused the instance has named the same preemption in its reason.
  const rest = reason.replace(/preempted by [^;(]{1,300}\(priority \d{1,4}\); /, '');
  return `${describePreemption(instance.id, preemption)}${rest === '' ? '' : `; ${rest}`}`;
}

/** Why a staged instance has not started. */
export function describeAwaitedVictims(displaces: readonly string[]): string {
  const count = displaces.length === 1 ? '1 instance' : `${displaces.length} instances`;
  return `starts when ${count} with a lower priority ${displaces.length === 1 ? 'has' : 'have'} stopped`;
}

/** The events for the urgent instance and for the child, which is `node/NAME` or `cluster/NAME`. */
export function eventsOfPreemption(
  victim: string,
  { by, priority }: Preemption,
  child: string,
): NewEvent[] {
  const message = `${by ?? 'a service of the site'} (priority ${priority}) preempts ${victim}`;
  const ofChild = { level: 'warning', subject: child, message } as const;
  if (by === undefined) return [ofChild];
  const name = isSameScope(victim, by) ? victim : 'an instance of another namespace';
  const where = child.slice(child.indexOf('/') + 1);
  return [
    { level: 'info', subject: `instance/${by}`, message: `preempts ${name} on ${where}` },
    ofChild,
  ];
}

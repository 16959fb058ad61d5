/**
 * Where an orchestrator passes the stream of a live migration (ADR 0032).
 *
 *  - migration/only-source-connects: Only the source reaches the target of a migration.
 */
import { CodedError } from '../../../core/model/errors.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

/**
 * Finds the next hop for a stream from a migration's source: the successor instance or, if the
 * stream must go to the parent, the parent's id for the source. Throws `not_found`.
 */
export function routeFromSource(
  state: OrchestratorState,
  child: string,
  source: string,
): InstanceRecord | string {
  const instance = state.instances.get(source);
  if (instance?.child === child && instance.migration?.role === 'source') {
    const assignment = state.assignmentOf(instance);
    if (assignment?.migration?.id === instance.migration.id) return assignment.id;
    const successor = state.successorOf(source);
    if (successor && isTarget(successor)) return successor;
  }
  throw new CodedError('not_found', `no live migration of ${source} is in progress`);
}

/**
 * Finds the migration target for a stream from the parent. `assignment` is the parent's id for the
 * target. Throws `not_found`.
 */
export function routeFromParent(state: OrchestratorState, assignment: string): InstanceRecord {
  const target = state.instancesOfAssignment(assignment).find(isTarget);
  if (target) return target;
  throw new CodedError('not_found', `no live migration to ${assignment} is in progress`);
}

function isTarget({ child, leaving, lost, migration }: InstanceRecord): boolean {
  return migration?.role === 'target' && child !== null && leaving === null && !lost;
}

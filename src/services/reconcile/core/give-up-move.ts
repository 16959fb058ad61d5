/** Ends a move that has failed, so that the instance stays where it is. */

import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import {
  describeTarget,
  type InstanceRecord,
  type MigrationTarget,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { endLiveMove } from '../../live-migration/core/live-move-requests.ts';

/**
 * Abandons the instance's move and records a warning. `given` is the failure reason of a live
 * migration, if there is one.
 */
export function giveUpMove(
  state: OrchestratorState,
  instance: InstanceRecord,
  given: string | undefined,
  changes: Changes,
): void {
  const { id, move } = instance;
  if (move === null) return;
  const problem = given ?? moveProblem(state, id, move.target);
  changes.event(`instance/${id}`, `stays: ${problem}`, 'warning');
  if (move.live) endLiveMove(state, instance, problem, changes);
  state.setMove(instance, null);
}

function moveProblem(state: OrchestratorState, moved: string, target: MigrationTarget): string {
  const successor = state.successorOf(moved);
  return successor && successor.child !== null
    ? `${successor.id} failed on ${successor.child}`
    : `could not be placed at ${describeTarget(target)} in time`;
}

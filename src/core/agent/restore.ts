/**
 * Rebuilds the instances of a node after a restart of tendril or of the machine, from the saved
 * desired state and from what the runtimes still have. No parent is needed.
 *
 * Maintains agent/stop-unassigned (instances without an assignment are removed),
 * agent/no-overcommit (removed instances keep their share of the node) and agent/durable-refusal (a
 * refusal survives a restart).
 */
import type { ClockHistory } from '../base/clock-history.ts';
import type { AgentInput, RecoveredInstance } from './contract.ts';
import { InstanceOnNode } from './instance-on-node.ts';
import type { StoredAssignments } from './stored-assignments.ts';
import { Withdrawal } from './withdrawal.ts';

export interface RestoredInstances {
  readonly instances: ReadonlyMap<string, InstanceOnNode>;
  /** Instances that the runtimes have and the saved state does not know. */
  readonly strays: readonly RecoveredInstance[];
}

/**
 * Rebuilds the instances from the saved state and from what the runtimes found. Assignments that no
 * runtime has are left out, because they have yet to start, unless they were refused or have
 * finished.
 */
export function restoreInstances(
  saved: StoredAssignments,
  { found, unready }: Pick<Extract<AgentInput, { type: 'restored' }>, 'found' | 'unready'>,
  clock: ClockHistory,
): RestoredInstances {
  const nowMs = clock.steadyMs;
  const instances = new Map<string, InstanceOnNode>();
  const strays: RecoveredInstance[] = [];
  const assignments = new Map(saved.assignments.map((assignment) => [assignment.id, assignment]));
  const toRemove = new Map(saved.leaving.map((assignment) => [assignment.id, assignment]));
  for (const recovered of found) {
    const { id } = recovered;
    // If an id was reused, the old program is running while `assignments` has the new one.
    const runtimeAssignment = toRemove.get(id) ?? assignments.get(id);
    if (!runtimeAssignment) {
      strays.push(recovered);
      continue;
    }
    const instance = new InstanceOnNode(assignments.get(id) ?? runtimeAssignment, clock);
    instance.isWanted = assignments.has(id);
    instance.runtimeAssignment = runtimeAssignment;
    instance.areFilesWritten = false;
    restoreState(instance, recovered, unready?.has(id) ?? false, nowMs);
    if (saved.unused?.includes(id)) instance.withdrawal = new Withdrawal(nowMs, true);
    instances.set(id, instance);
  }
  for (const { id, ...exit } of saved.finished ?? []) {
    const assignment = assignments.get(id);
    if (!assignment || found.some((one) => one.id === id && one.running)) continue;
    const instance = new InstanceOnNode(assignment, clock);
    // The runtime may become available only later, and still has the instance's output then.
    instance.runtimeAssignment = assignment;
    instance.finalExit = exit;
    instance.attempts = exit.attempts;
    instance.reportFinalExit(exit, nowMs);
    instances.set(id, instance);
  }
  for (const { id, reason } of saved.refused) {
    const assignment = assignments.get(id);
    if (!assignment) continue;
    const instance = new InstanceOnNode(assignment, clock);
    // Keep the runtime's assignment, because a failed start may have left something to remove.
    instance.runtimeAssignment = instances.get(id)?.runtimeAssignment ?? null;
    instance.refusal = { reason, saveNumber: 0 };
    instance.setState('REFUSED', nowMs, { reason });
    instances.set(id, instance);
  }
  return { instances, strays };
}

function restoreState(
  instance: InstanceOnNode,
  { running, endpoints, exitCode }: RecoveredInstance,
  isUnready: boolean,
  nowMs: number,
): void {
  if (running) {
    instance.startedAtMs = nowMs;
    instance.setState(isUnready ? 'STARTING' : 'RUNNING', nowMs, { endpoints: [...endpoints] });
  } else if (instance.assignment.stop) {
    instance.setState('STOPPED', nowMs, { endpoints: [...endpoints] });
  } else {
    // Even code 0 is no completion, because programs also exit with it when the machine shuts down
    // (agent/only-own-exits-count).
    instance.dependencyRule = 'resume';
    instance.setState('FAILED', nowMs, {
      reason: 'exited while tendril was not running',
      exitCode,
    });
  }
}

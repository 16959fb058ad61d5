/**
 * Decides which topology operations start now. Operations that were requested together either all
 * get their nodes, or none of them starts (formation/reserve-all-or-none).
 */
import { backOffMs } from '../../../../core/base/back-off.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import type { OperationRecord } from './formation-records.ts';
import type { FormationStep } from './formation-steps.ts';
import { Formations, type NodeHolder } from './formations.ts';
import { operationLimitsOf, RETRY_BACK_OFF_MAX_MS, whyInQueue } from './operation-queues.ts';
import { type PlanContext, planOperation } from './plan-operation.ts';

/**
 * `pending` holds the operations that have not started. They are planned one at a time, so that
 * each plan knows which nodes are free.
 */
export function beginOperations(
  context: PlanContext & { readonly nowMs: number },
  pending: readonly OperationRecord[],
): readonly FormationStep[] {
  for (const operation of pending) {
    const group = pending.filter(
      ({ id }) => id === operation.id || operation.together.includes(id),
    );
    if (whyInQueue(context.state, operation, context.nowMs) !== null) continue;
    const steps = planTogether(context, group);
    if (steps.length > 0) return steps;
  }
  return [];
}

function planTogether(
  context: PlanContext,
  group: readonly OperationRecord[],
): readonly FormationStep[] {
  const steps: FormationStep[] = [];
  let taken = context.taken ?? new Map<string, NodeHolder>();
  for (const operation of group) {
    const planned = planOperation({ ...context, taken }, operation);
    // Nodes may still connect, so it is too early to say that there are too few.
    if (!planned.ok)
      return context.areChildrenKnown ? giveUp(context, group, planned.error.join('; ')) : [];
    steps.push({ do: 'reserve', operation: operation.id, ...planned.value });
    const nodes = planned.value.clusters.flatMap((cluster) => nodesOf(context, cluster));
    const { topology } = operation;
    taken = new Map([
      ...taken,
      ...nodes.map(({ cluster, node }) => [node, { topology, cluster }] as const),
    ]);
  }
  return steps;
}

/** An existing cluster holds its current nodes until it has released them. */
function nodesOf({ state }: PlanContext, { members, name: cluster }: PlannedCluster) {
  const present = state.part(Formations).clusters.get(cluster)?.formation.members ?? [];
  return [...present, ...members].map(({ node }) => ({ cluster, node }));
}

/** Fails the operation, or postpones it if its queue allows a retry. */
function giveUp(
  { state }: PlanContext,
  group: readonly OperationRecord[],
  reason: string,
): readonly FormationStep[] {
  return group.map(({ id, postponed, queue }) => {
    const { delay, first, limit } = operationLimitsOf(state, queue).retry;
    const times = postponed?.times ?? 0;
    if (times >= limit) return { do: 'failOperation', operation: id, reason };
    const pauseMs =
      delay === 'linear'
        ? Math.min(first * (times + 1), RETRY_BACK_OFF_MAX_MS)
        : backOffMs(times, first, RETRY_BACK_OFF_MAX_MS);
    return { do: 'postponeOperation', operation: id, reason, pauseMs };
  });
}

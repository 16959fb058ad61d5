/** Begins and ends the operations on topologies, and records their steps (ADR 0048). */

import { must } from '../../../../core/base/assert.ts';
import { reportedReason } from '../../../../core/model/messages/messages.ts';
import type { Changes } from '../../../../core/orchestrator/state/changes.ts';
import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { formationLimits } from '../limits.ts';
import type { TopologySpec } from '../topology.ts';
import { isOpen, type OperationRecord, type TopologyGoal } from './formation-records.ts';
import { Formations } from './formations.ts';

export interface ChangeContext {
  readonly state: OrchestratorState;
  readonly atMs: number;
  readonly changes: Changes;
}

const NO_CLUSTERS: Omit<TopologyGoal, 'operation'> = { clusters: [], beforeCanary: null };

/** Creates an operation on a topology. `resource` is the topology as it was before the change. */
export function beginOperation(
  { atMs, changes, state }: ChangeContext,
  {
    action,
    isCleanup,
    scaled,
    topology,
  }: Pick<OperationRecord, 'action' | 'isCleanup' | 'scaled' | 'topology'>,
  resource: ResourceRecord | undefined,
): void {
  const formations = state.part(Formations);
  const { beforeCanary, clusters } = formations.goals.get(topology) ?? NO_CLUSTERS;
  // Each kept operation would otherwise store a whole spec.
  const last = formations.operationOf(topology);
  if (last?.before) formations.putOperation({ ...last, before: null });
  const id = `op-${formations.takeNumber()}`;
  const { labels, spec } = must(state.resource('Topology', topology), topology);
  const { queue } = spec as TopologySpec; // parsed when it was applied
  formations.putOperation({
    id,
    topology,
    action,
    isCleanup,
    scaled,
    labels,
    state: 'PENDING',
    reason: '',
    createdAtMs: atMs,
    endedAtMs: null,
    steps: [],
    queue,
    postponed: null,
    together: [],
    before: clusters.length > 0 && resource ? { resource, clusters, beforeCanary } : null,
  });
  formations.putGoal(topology, { clusters, beforeCanary, operation: id });
  changes.changedResources.add(`Topology/${topology}`);
}

/** Records the operation's outcome. */
export function endOperation(
  context: ChangeContext,
  operation: OperationRecord,
  outcome: { readonly state: 'CREATED' | 'FAILED'; readonly reason: string },
): void {
  const formations = context.state.part(Formations);
  const { id, topology } = operation;
  const hasFailed = outcome.state === 'FAILED';
  const message = hasFailed ? `has failed: ${outcome.reason}` : 'is complete';
  note(context, topology, `operation/${id}`, message, hasFailed ? 'warning' : 'info');
  const noted = must(formations.operations.get(id), id);
  const reason = reportedReason(outcome.reason);
  const before = hasFailed ? noted.before : null;
  formations.putOperation({ ...noted, ...outcome, reason, endedAtMs: context.atMs, before });
}

/** Adds an event, and a step to the open operation of the topology. */
export function note(
  { atMs, changes, state }: ChangeContext,
  topology: string,
  subject: string,
  text: string,
  level: 'info' | 'warning' = 'info',
): void {
  const formations = state.part(Formations);
  const message = reportedReason(text); // it may list every node of the topology
  changes.event(subject, message, level, `topology/${topology}`);
  changes.changedResources.add(`Topology/${topology}`);
  const operation = formations.operationOf(topology);
  if (!operation || !isOpen(operation)) return;
  const steps = [...operation.steps, { atMs, subject, message }];
  if (steps.length > formationLimits.operationSteps) steps.splice(1, 1);
  formations.putOperation({ ...operation, steps });
}

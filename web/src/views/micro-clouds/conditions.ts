/** The health of topologies, their clusters, and their operations. */
import type { TopologyView } from '../../../../src/features/micro-clouds/core/kinds/topology/schema.ts';
import type { OperationView } from '../../../../src/features/micro-clouds/core/operation.ts';
import type { HealthCondition, HealthLevel } from '../../state/health.ts';

export type TopologyCluster = TopologyView['clusters'][number];

const TOPOLOGIES: Readonly<Record<TopologyView['phase'], HealthLevel>> = {
  FORMING: 'busy',
  READY: 'good',
  CANARY: 'warning',
  FAILED: 'bad',
  ORPHANED: 'idle',
  ENDING: 'busy',
};

export function topologyCondition({ phase }: TopologyView): HealthCondition {
  return { health: TOPOLOGIES[phase], label: phase.toLowerCase() };
}

export function clusterCondition({ state }: TopologyCluster): HealthCondition {
  return { health: state === 'ready' ? 'good' : 'busy', label: state };
}

const OPERATIONS: Readonly<Record<OperationView['state'], HealthLevel>> = {
  PENDING: 'idle',
  IN_PROGRESS: 'busy',
  CREATED: 'good',
  FAILED: 'bad',
};

export function operationCondition({ state }: OperationView): HealthCondition {
  return { health: OPERATIONS[state], label: state.toLowerCase().replace('_', ' ') };
}

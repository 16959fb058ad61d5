/**
 * Maps the states of all resources to one health scale, with a colour and a shape for each level.
 */

import { formatChildState } from '../../../src/core/model/child-state.ts';
import { problemsIn, ruleOf } from '../../../src/core/model/conditions.ts';
import type { InstanceState } from '../../../src/core/model/instance-state.ts';
import type { ChildView, InstanceView, ServiceView } from '../../../src/core/model/views/views.ts';

/** From best to worst. `busy` means changing as expected, and `idle` means inactive as expected. */
const HEALTH_LEVELS = ['idle', 'good', 'busy', 'warning', 'bad'] as const;
export type HealthLevel = (typeof HEALTH_LEVELS)[number];

/** The props of `Badge`. */
export interface HealthCondition {
  readonly health: HealthLevel;
  readonly label: string;
}

export function severityOf(health: HealthLevel): number {
  return HEALTH_LEVELS.indexOf(health);
}

export function isProblem(health: HealthLevel): boolean {
  return health === 'warning' || health === 'bad';
}

/** Moves the rows with a problem to the top, worst first. The others keep their order. */
export function sortProblemsFirst<Row>(
  rows: readonly Row[],
  conditionOf: (row: Row) => HealthCondition,
): Row[] {
  const rankOf = (row: Row) => Math.max(severityOf(conditionOf(row).health), severityOf('busy'));
  return rows.toSorted((a, b) => rankOf(b) - rankOf(a));
}

export function worstOf(levels: Iterable<HealthLevel>): HealthLevel {
  let worst: HealthLevel = 'idle';
  for (const health of levels) if (severityOf(health) > severityOf(worst)) worst = health;
  return worst;
}

const CHILDREN: Readonly<Record<ChildView['state'], HealthLevel>> = {
  ready: 'good',
  cordoned: 'idle',
  draining: 'busy',
  silent: 'warning',
  lost: 'bad',
  expected: 'warning',
  free: 'idle',
  reserved: 'busy',
  used: 'idle',
};

export const CONDITION_HEALTH = { fault: 'bad', warning: 'warning', note: 'idle' } as const;

export function childCondition({ state, summary }: ChildView): HealthCondition {
  const [worst] = state === 'ready' ? problemsIn(summary) : [];
  if (worst)
    return { health: CONDITION_HEALTH[ruleOf(worst).severity], label: ruleOf(worst).label };
  return { health: CHILDREN[state], label: formatChildState(state) };
}

const INSTANCES: Readonly<Record<InstanceState, HealthLevel>> = {
  REQUESTED: 'warning',
  SCHEDULED_CLUSTER: 'busy',
  SCHEDULED_NODE: 'busy',
  REFUSED: 'warning',
  STARTING: 'busy',
  RUNNING: 'good',
  COMPLETED: 'good',
  FAILED: 'bad',
  STOPPED: 'idle',
  LOST: 'bad',
  MIGRATING: 'busy',
  SCALING: 'busy',
  STOPPING: 'busy',
  TERMINATED: 'idle',
};

export function instanceCondition({ state, ready }: InstanceView): HealthCondition {
  if (state === 'RUNNING' && !ready) return { health: 'warning', label: 'not ready' };
  return { health: INSTANCES[state], label: state.toLowerCase().replace('_', ' to ') };
}

const SERVICES: Readonly<Record<ServiceView['phase'], HealthLevel>> = {
  REQUESTED: 'warning',
  STARTING: 'busy',
  SCALING: 'busy',
  MIGRATING: 'busy',
  UPDATING: 'busy',
  RUNNING: 'good',
  COMPLETED: 'good',
  DEGRADED: 'warning',
  FAILED: 'bad',
  STOPPING: 'busy',
  STOPPED: 'idle',
  TERMINATED: 'idle',
};

export function serviceCondition({ phase }: Pick<ServiceView, 'phase'>): HealthCondition {
  return { health: SERVICES[phase], label: phase.toLowerCase() };
}

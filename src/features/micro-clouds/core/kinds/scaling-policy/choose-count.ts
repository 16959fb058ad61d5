/**
 * Decides how many nodes, clusters or regions a ScalingPolicy should have, from their load.
 *
 * A cluster does not flap: with the same work, it never grows again after it has shrunk. It shrinks
 * only if the other nodes stay well below the upper limit, even if the largest ones leave.
 */
import type { Summary } from '../../../../../core/model/messages/summary.ts';
import { LOAD_RESOURCES, type ScalingPolicySpec } from './schema.ts';

/** A cluster's load for each resource, in percent. */
export type ClusterLoad = Readonly<Record<(typeof LOAD_RESOURCES)[number], number>>;

export type ScalingRules = Pick<ScalingPolicySpec, 'min' | 'max' | 'up' | 'down' | 'step'>;

export interface CountChoice {
  /** The desired number of units, which equals the current number if nothing should change. */
  readonly count: number;
  readonly reason: string;
  /** How long the choice must stay the same before it takes effect. */
  readonly afterMs: number;
}

/** After a shrink, each load may be at most this fraction of the upper limit. */
const HEADROOM = 0.8;
/** How soon a node count outside the policy's bounds is corrected, regardless of the load. */
const BOUNDS_AFTER_MS = 10_000;

/**
 * The load from instance reservations, or from measured CPU usage if that is higher. `fewer` is the
 * number of nodes to remove, assuming that the largest ones leave.
 */
export function loadOf({ free, groups, load, total }: Summary, fewer = 0): ClusterLoad {
  const percentOf = (used: number, resource: 'cpuMilli' | 'memoryBytes') => {
    const largest = Math.max(0, ...groups.map((group) => group.largest[resource]));
    const left = total[resource] - fewer * largest;
    return left > 0 ? (100 * used) / left : Number.POSITIVE_INFINITY;
  };
  const reservedCpu = total.cpuMilli - free.cpuMilli;
  return {
    cpu: percentOf(Math.max(reservedCpu, load * total.cpuMilli), 'cpuMilli'),
    memory: percentOf(total.memoryBytes - free.memoryBytes, 'memoryBytes'),
  };
}

/** `count` is the current number of units, and `nodesEach` the most nodes that one of them has. */
export function chooseCount(
  rules: ScalingRules,
  count: number,
  summary: Summary,
  nodesEach = 1,
): CountChoice {
  const { down, max, min, step, up } = rules;
  const stay = (reason: string): CountChoice => ({ count, reason, afterMs: 0 });
  if (count < min) return { count: min, reason: `min is ${min}`, afterMs: BOUNDS_AFTER_MS };
  if (count > max) return { count: max, reason: `max is ${max}`, afterMs: BOUNDS_AFTER_MS };
  const load = loadOf(summary);
  const busy = LOAD_RESOURCES.find((resource) => load[resource] > up[resource]);
  if (busy) {
    const reason = `${busy} is at ${Math.round(load[busy])}%, above ${up[busy]}%`;
    return count === max
      ? stay(`${reason}, but max is ${max}`)
      : { count: Math.min(count + step, max), reason, afterMs: up.for };
  }
  const used = LOAD_RESOURCES.find((resource) => load[resource] >= down[resource]);
  if (used) return stay(`${used} is at ${Math.round(load[used])}%, between both limits`);
  if (count === min) return stay(`the load is low, but min is ${min}`);
  for (let next = Math.max(count - step, min); next < count; next += 1) {
    const after = loadOf(summary, (count - next) * nodesEach);
    if (LOAD_RESOURCES.every((resource) => after[resource] <= HEADROOM * up[resource]))
      return { count: next, reason: 'the load is low', afterMs: down.for };
  }
  return stay('the load is low, but would be too high with fewer nodes');
}

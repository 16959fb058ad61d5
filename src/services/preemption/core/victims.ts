/**
 * Chooses the victims on one node. This is a covering problem, which is solved by branch and bound.
 *
 * Invariant:
 *  - preemption/fewest-victims: No smaller set of victims frees enough, and no equally small one
 *    has a lower highest priority. Above `limits.preemptionSearchSteps`, at least no victim of the
 *    set is unnecessary.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { add, fits, loadOf, subtract, ZERO } from '../../../core/capacity/vectors.ts';
import type { ResourceVector } from '../../../core/model/messages/summary.ts';

export interface PossibleVictim {
  readonly reserved: ResourceVector;
  /** How many instances this stops. Zero if they stop anyway. */
  readonly count: number;
  readonly priority: number;
}

/** The number of victims, their highest priority, and the sum of their priorities. */
export type PreemptionCost = readonly [count: number, highest: number, sum: number];

export function costOf(victims: readonly PossibleVictim[]): PreemptionCost {
  let [instances, highest, sum] = [0, 0, 0];
  for (const { count, priority } of victims) {
    instances += count;
    if (count > 0) highest = Math.max(highest, priority);
    sum += count * priority;
  }
  return [instances, highest, sum];
}

export function compareCosts(a: PreemptionCost, b: PreemptionCost): number {
  return a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
}

/**
 * The cheapest victims that free `missing` and include all of `required`, or null if all of them
 * together do not free enough.
 */
export function chooseVictims<Victim extends PossibleVictim>(
  missing: ResourceVector,
  optional: readonly Victim[],
  required: readonly Victim[] = [],
): Victim[] | null {
  const given = [...required, ...optional.filter(({ count }) => count === 0)];
  const lacking = subtract(missing, sumOf(given));
  // The first descent takes the victims in this order, and usually finds the best set.
  const shareOf = ({ count, reserved }: Victim) =>
    Math.min(1, 1 / loadOf(lacking, reserved)) / count;
  const open = optional
    .filter(({ count }) => count > 0)
    .sort((a, b) => shareOf(b) - shareOf(a) || a.priority - b.priority);
  const found = search(lacking, open, given);
  if (!found) return null;
  let chosen = found;
  for (const victim of found.toReversed()) {
    const others = chosen.filter((one) => one !== victim);
    if (!required.includes(victim) && fits(missing, sumOf(others))) chosen = others;
  }
  return chosen;
}

function search<Victim extends PossibleVictim>(
  missing: ResourceVector,
  open: readonly Victim[],
  given: readonly Victim[],
): Victim[] | null {
  /** What the victims from each index on free together. */
  const remaining = [ZERO];
  for (const { reserved } of open.toReversed())
    remaining.push(add(remaining.at(-1) ?? ZERO, reserved));
  remaining.reverse();
  let best: { readonly victims: Victim[]; readonly cost: PreemptionCost } | null = null;
  let steps = 0;
  const extend = (victims: Victim[], lacking: ResourceVector, from: number): Victim[] | null => {
    const cost = costOf(victims);
    if (best && compareCosts(cost, best.cost) >= 0) return best.victims;
    if (fits(lacking, ZERO)) best = { victims, cost };
    else
      for (let at = from; fits(lacking, remaining[at] ?? ZERO); at++) {
        const victim = open[at];
        if (!victim || (best && ++steps > limits.preemptionSearchSteps)) break;
        extend([...victims, victim], subtract(lacking, victim.reserved), at + 1);
      }
    return best?.victims ?? null;
  };
  return extend([...given], missing, 0);
}

function sumOf(victims: readonly PossibleVictim[]): ResourceVector {
  return victims.reduce((sum, { reserved }) => add(sum, reserved), ZERO);
}

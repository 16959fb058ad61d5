/**
 * How many instances a load needs, and when the count follows. The rules match Kubernetes'
 * HorizontalPodAutoscaler.
 *
 * Invariant:
 *  - autoscaling/stable-first: The count rises only to what the load has needed throughout
 *    `upAfter`, and falls only to what has sufficed throughout `downAfter`. Time that this replica
 *    has not observed does not count.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import {
  type Autoscale,
  type CountChange,
  type InstanceLoad,
  LOAD_METRICS,
  type LoadMetric,
} from '../../../core/model/autoscale.ts';

export interface Recommendation {
  /** At least `min`. It is `max + 1` if the load needs more than `max`. */
  readonly count: number;
  /** The metric that needs the most instances. */
  readonly metric: LoadMetric;
  /** The mean of each metric over the instances that have reported it. */
  readonly load: InstanceLoad;
}

/** `loads` has an entry for each ready instance. Instances that are not ready carry no load. */
export function recommend(
  rules: Autoscale,
  count: number,
  loads: readonly InstanceLoad[],
): Recommendation {
  const load: InstanceLoad = {};
  let most: Omit<Recommendation, 'load'> = { count: 0, metric: 'cpu' };
  for (const metric of LOAD_METRICS) {
    const target = rules[metric];
    if (target === undefined) continue;
    const known = loads.flatMap((one) => one[metric] ?? []);
    const total = known.reduce((sum, one) => sum + one, 0);
    if (known.length > 0) load[metric] = Math.round(total / known.length);
    // An unknown load counts as zero for scaling up, and as the target for scaling down.
    const [least, greatest] = [total / target, total / target + loads.length - known.length];
    const margin = (count * rules.tolerance) / 100;
    let needed = count;
    if (least > count + margin) needed = Math.ceil(least);
    else if (known.length > 0 && greatest < count - margin) needed = Math.ceil(greatest);
    if (needed >= most.count) most = { count: needed, metric };
  }
  return {
    count: Math.min(Math.max(most.count, rules.min), rules.max + 1),
    metric: most.metric,
    load,
  };
}

/** `downAfter`, doubled for each scale-down in a row that had to be undone. */
export function downWindowMs({ downAfter }: Autoscale, last: CountChange | undefined): number {
  return downAfter * 2 ** (last?.reversals ?? 0);
}

/** The `reversals` of a change that follows `last`. */
export function countReversals(
  rules: Autoscale,
  last: CountChange | undefined,
  { atMs, from, to }: Pick<CountChange, 'atMs' | 'from' | 'to'>,
): number {
  if (!last || last.to > last.from || to < from) return last?.reversals ?? 0;
  const isSoon = Math.abs(atMs - last.atMs) <= downWindowMs(rules, last) + rules.upAfter;
  return isSoon ? Math.min(last.reversals + 1, limits.autoscaleReversals) : 0;
}

/** A load oscillates if its recommendation has changed direction this often within a window. */
const OSCILLATION_TURNS = 3;

/** The recent recommendations for one group. Times are those of a clock that never jumps. */
export class RecommendationWindow {
  /** When each count was last recommended, so the size is bounded by `max`. */
  readonly #seenAtMs = new Map<number, number>();
  #count: number | null = null;
  #latest: number | null = null;
  #direction = 0;
  #turnsAtMs: readonly number[] = [];

  /** `count` is the group's current count. Each new count has to last for a whole window. */
  add(recommended: number, count: number, nowMs: number, max = Number.POSITIVE_INFINITY): void {
    if (count !== this.#count) this.#seenAtMs.set(count, nowMs);
    this.#count = count;
    this.#seenAtMs.set(recommended, nowMs);
    // A load that varies only at or above `max` always gets the same count, so it makes no turn.
    const allowed = Math.min(recommended, max);
    const direction = Math.sign(allowed - (this.#latest ?? allowed));
    if (direction * this.#direction < 0)
      this.#turnsAtMs = [...this.#turnsAtMs, nowMs].slice(-OSCILLATION_TURNS);
    this.#direction = direction || this.#direction;
    this.#latest = allowed;
  }

  /** The recommendations from `sinceMs` on. The latest one is always among them. */
  since(sinceMs: number): number[] {
    return [...this.#seenAtMs].flatMap(([count, atMs]) => (atMs >= sinceMs ? count : []));
  }

  hasOscillatedSince(sinceMs: number): boolean {
    return this.#turnsAtMs.filter((atMs) => atMs >= sinceMs).length === OSCILLATION_TURNS;
  }
}

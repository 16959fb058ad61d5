import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { integerBetween, Prng } from '../../../core/base/prng.ts';
import { mergeLevels } from '../../../core/capacity/reclaimable.ts';
import { add, fits, ZERO } from '../../../core/capacity/vectors.ts';
import { chooseVictims, compareCosts, costOf, type PossibleVictim } from './victims.ts';

const random = new Prng(1);
const vector = (most: number) => ({
  cpuMilli: integerBetween(random, 0, most),
  memoryBytes: integerBetween(random, 0, most),
  diskBytes: 0,
});
const victim = (): PossibleVictim => ({
  reserved: vector(10),
  count: integerBetween(random, 0, 3),
  priority: integerBetween(random, 0, 4),
});
const sumOf = (victims: readonly PossibleVictim[]) =>
  victims.reduce((sum, { reserved }) => add(sum, reserved), ZERO);

test('no other set of victims is cheaper (preemption/fewest-victims)', () => {
  for (let round = 0; round < 300; round++) {
    const all = Array.from({ length: integerBetween(random, 0, 8) }, victim);
    const missing = vector(30);
    const [best] = Array.from({ length: 2 ** all.length }, (_, bits) =>
      all.filter((_one, at) => (bits >> at) & 1),
    )
      .filter((victims) => fits(missing, sumOf(victims)))
      .map(costOf)
      .sort(compareCosts);
    const chosen = chooseVictims(missing, all);
    expect(chosen ? costOf(chosen) : undefined).toEqual(best);
    if (chosen) expect(fits(missing, sumOf(chosen))).toBe(true);
  }
});

test('above the limit of the search, no victim is unnecessary', () => {
  const all = Array.from({ length: 200 }, () => ({ ...victim(), count: 1 }));
  const missing = { cpuMilli: 400, memoryBytes: 400, diskBytes: 0 };
  const chosen = chooseVictims(missing, all) ?? [];
  expect(fits(missing, sumOf(chosen))).toBe(true);
  for (const one of chosen)
    expect(fits(missing, sumOf(chosen.filter((other) => other !== one)))).toBe(false);
});

test('merged levels promise at least what each node offers (capacity/reclaimable-hides-nothing)', () => {
  for (let round = 0; round < 100; round++) {
    const level = () => ({ priority: integerBetween(random, 0, 9), free: vector(20) });
    const levels = Array.from({ length: 12 }, level);
    const merged = mergeLevels([...mergeLevels(levels.slice(0, 6)), ...levels.slice(6)]);
    expect(merged.length).toBeLessThanOrEqual(limits.reclaimableLevels);
    for (const { free, priority } of levels)
      expect(fits(free, merged.findLast((one) => one.priority <= priority)?.free ?? ZERO)).toBe(
        true,
      );
  }
});

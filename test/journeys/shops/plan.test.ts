import { expect, test } from 'vitest';
import { FAULTS } from './faults.ts';
import { HQ } from './layout.ts';
import { OPERATIONS } from './operations.ts';
import { describeRound, planJourney } from './plan.ts';
import { parseNumbers } from './seeds.ts';

const plans = Array.from({ length: 200 }, (_, seed) => planJourney(seed));
const rounds = plans.flatMap((plan) => plan.rounds);

test('a seed always gives the same plan, and other seeds give other plans', () => {
  const describePlan = (seed: number) => planJourney(seed).rounds.map(describeRound);
  expect(describePlan(7)).toEqual(describePlan(7));
  expect(describePlan(7)).not.toEqual(describePlan(8));
});

test('every seed runs each operation once, and each fault at least once', () => {
  for (const plan of plans) {
    const operations = plan.rounds.flatMap(({ actions }) => actions.map(({ name }) => name));
    const faults = plan.rounds.flatMap((round) => round.faults.map(({ name }) => name));
    expect(operations.toSorted()).toEqual(Object.keys(OPERATIONS).toSorted());
    expect(new Set(faults)).toEqual(new Set(Object.keys(FAULTS)));
  }
});

test('every operation meets every fault', () => {
  const met = new Set(
    rounds.flatMap(({ actions, faults }) =>
      actions.flatMap((action) => faults.map((fault) => `${action.name} with ${fault.name}`)),
    ),
  );
  const all = Object.keys(OPERATIONS).flatMap((operation) =>
    Object.keys(FAULTS).map((fault) => `${operation} with ${fault}`),
  );
  expect(all.filter((pair) => !met.has(pair))).toEqual([]);
});

test('the root fails only after the commands of its round', () => {
  const atRoot = rounds.flatMap(({ faults }) => faults.filter(({ target }) => target === HQ));
  expect(atRoot.length).toBeGreaterThan(0);
  expect(atRoot.filter(({ delayMs }) => delayMs === null)).toEqual([]);
});

test('seeds and rounds are selected by numbers and ranges', () => {
  expect(parseNumbers('3,7-9')).toEqual([3, 7, 8, 9]);
  expect(parseNumbers('')).toBeUndefined();
  expect(() => parseNumbers('9-7')).toThrow('"9-7" is not a number or a range');
  expect(() => parseNumbers('all')).toThrow('"all" is not a number or a range');
});

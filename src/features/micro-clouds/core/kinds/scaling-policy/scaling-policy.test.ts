import { describe, expect, test } from 'vitest';
import { Prng } from '../../../../../core/base/prng.ts';
import { mergeSummaries, summaryOfNode } from '../../../../../core/capacity/summaries.ts';
import { validate } from '../../../../../core/model/validation.ts';
import { chooseCount, type ScalingRules } from './choose-count.ts';
import { scalingPolicySchema } from './schema.ts';

const GIB = 2 ** 30;
const MINUTE_MS = 60_000;

function parse(spec: object) {
  return validate(scalingPolicySchema, {
    apiVersion: 'tendril/v1',
    kind: 'ScalingPolicy',
    metadata: { name: 'm1' },
    spec: { cluster: 'milan/north/m1', min: 2, max: 6, ...spec },
  });
}

function rulesOf(spec: object = {}): ScalingRules {
  const parsed = parse(spec);
  return parsed.ok ? parsed.value.spec : expect.fail(JSON.stringify(parsed.error));
}

/** A cluster with nodes of these many cores, which share the work. */
function cluster(cores: readonly number[], usedCores: number, usedMemory = 0) {
  const all = cores.reduce((sum, count) => sum + count, 0);
  return mergeSummaries(
    cores.map((count, at) => {
      const total = { cpuMilli: count * 1_000, memoryBytes: count * GIB, diskBytes: 0 };
      const memoryBytes = total.memoryBytes * Math.max(0, 1 - usedMemory / all);
      return summaryOfNode({
        name: `n${at}`,
        total,
        free: { ...total, memoryBytes },
        load: Math.min(1, usedCores / all),
        architecture: 'arm64',
        runtimes: ['process'],
        labels: {},
      });
    }),
  );
}

const equal = (nodes: number) => Array.from({ length: nodes }, () => 4);

describe('the number of nodes', () => {
  test.each([
    ['grows if the CPUs are busy', {}, 3, 10, 0, 4, 'cpu is at 83%, above 75%'],
    ['grows if the memory is full', {}, 3, 0, 11, 4, 'memory is at 92%, above 80%'],
    ['grows by a step', { step: 2 }, 3, 12, 0, 5, 'cpu is at 100%, above 75%'],
    ['grows no further than max', { step: 9 }, 5, 20, 0, 6, 'cpu is at 100%, above 75%'],
    ['stays at max', {}, 6, 24, 0, 6, 'cpu is at 100%, above 75%, but max is 6'],
    ['stays between the limits', {}, 3, 6, 0, 3, 'cpu is at 50%, between both limits'],
    ['shrinks if there is little to do', {}, 4, 1, 1, 3, 'the load is low'],
    ['shrinks no further than min', { step: 9 }, 4, 1, 1, 2, 'the load is low'],
    ['stays at min', {}, 2, 1, 1, 2, 'the load is low, but min is 2'],
    [
      'does not shrink while memory is used',
      {},
      4,
      1,
      7,
      4,
      'memory is at 44%, between both limits',
    ],
    ['returns to its bounds', {}, 1, 2, 0, 2, 'min is 2'],
    ['returns to its bounds from above', {}, 8, 30, 0, 6, 'max is 6'],
  ])('%s', (_, spec, nodes, usedCores, usedMemory, count, reason) => {
    const summary = cluster(equal(nodes), usedCores, usedMemory);
    expect(chooseCount(rulesOf(spec), nodes, summary)).toMatchObject({ count, reason });
  });

  test('does not shrink if the others would have too much to do', () => {
    const rules = rulesOf({ min: 1, up: { cpu: '40%' }, down: { cpu: '30%' } });
    expect(chooseCount(rules, 2, cluster(equal(2), 2)).reason).toBe(
      'the load is low, but would be too high with fewer nodes',
    );
  });

  test('comes to rest with any load, and never grows again after it has shrunk', () => {
    const random = new Prng(7);
    const below = (most: number) => Math.floor(random.next() * most);
    const seen = { grown: 0, shrunk: 0 };
    for (let round = 0; round < 300; round += 1) {
      const up = { cpu: 20 + below(80), memory: 20 + below(80) };
      const down = { cpu: 1 + below(up.cpu - 1), memory: 1 + below(up.memory - 1) };
      const rules = rulesOf({ min: 1, max: 20, step: 1 + below(4), up, down });
      let cores = [4];
      for (let change = 0; change < 10; change += 1) {
        const work = [below(60), below(60)] as const;
        let hasShrunk = false;
        for (;;) {
          const { count } = chooseCount(rules, cores.length, cluster(cores, ...work));
          if (count === cores.length) break;
          const isGrowth = count > cores.length;
          expect(isGrowth && hasShrunk).toBe(false);
          hasShrunk ||= !isGrowth;
          seen[isGrowth ? 'grown' : 'shrunk'] += 1;
          const added = Array.from(
            { length: Math.max(0, count - cores.length) },
            () => 2 ** below(4),
          );
          cores = isGrowth ? [...cores, ...added] : cores.slice(-count);
        }
      }
    }
    expect(Math.min(seen.grown, seen.shrunk)).toBeGreaterThan(500);
  });
});

describe('a policy', () => {
  test('has limits that suit most clusters', () => {
    expect(rulesOf()).toMatchObject({
      up: { cpu: 75, memory: 80, for: 2 * MINUTE_MS },
      down: { cpu: 30, memory: 40, for: 15 * MINUTE_MS },
      step: 1,
    });
  });

  test.each([
    [{ min: 7 }, 'spec.min', 'must not be above max, which is 6'],
    [{ down: { cpu: '80%' } }, 'spec.down.cpu', 'must be below up.cpu, which is 75%'],
    [{ up: { memory: '40%' } }, 'spec.down.memory', 'must be below up.memory, which is 40%'],
    [{ up: { for: '1s' } }, 'spec.up.for', '"1s" is not a duration such as 5m, at least 10s'],
    [{ cluster: 'm1' }, 'spec.cluster', expect.stringContaining('TOPOLOGY/REGION/CLUSTER')],
    [{ prefer: '=web' }, 'spec.prefer', expect.stringContaining('a label key')],
  ])('is refused with %j', (spec, field, message) => {
    const parsed = parse(spec);
    const errors = parsed.ok ? [] : parsed.error;
    expect(errors.map(({ message, path }) => [path.join('.'), message])).toEqual([
      [field, message],
    ]);
  });
});

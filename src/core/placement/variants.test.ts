/** Placement of a service with variants, on nodes and in clusters. */
import { expect, test } from 'vitest';
import { UNCLEAR } from '../model/messages/summary.ts';
import { readSpec } from '../model/spec/stored-spec.ts';
import { explain } from './explain.ts';
import { evaluate } from './filter.ts';
import { type Candidate, demandOf } from './requirement.ts';
import { cluster, node } from './testing/candidates.ts';

const variants = [
  { runtime: 'container', architecture: 'aarch64', image: 'web:1' },
  { runtime: 'vm', architecture: 'amd64', disk: 'web' },
];
const demand = demandOf({ spec: readSpec({ variants }), tieBreaker: '' });
const NAMES = 'variant container/aarch64 or vm/amd64';

const platform = (architecture: string, ...runtimes: string[]) => ({ architecture, runtimes });

test.each<[Candidate, string | undefined]>([
  [node('n', platform('arm64', 'container')), undefined],
  [node('n', platform('amd64', 'process', 'vm')), undefined],
  [
    node('n', platform('amd64', 'container')),
    `has nothing to run ${NAMES} (has amd64 with container)`,
  ],
  [cluster('c', { a: platform('arm64', 'vm'), b: platform('amd64', 'vm') }), undefined],
  [
    cluster('c', { a: platform('arm64', 'vm'), b: platform('amd64', 'container') }),
    `has no node for ${NAMES} (has amd64 with container; arm64 with vm)`,
  ],
  [node('n', platform('amd64', 'vm'), { protocol: 0 }), 'has protocol version 0, needs 1'],
])('one node has to have both the runtime and the architecture, case %#', (candidate, refusal) => {
  expect(explain(demand, candidate)?.detail).toBe(refusal);
  expect(typeof evaluate(demand, candidate)).toBe(refusal ? 'string' : 'object');
});

test('a cluster whose summary has lost the architectures is worth asking', () => {
  const large = cluster('c', { a: platform(UNCLEAR, 'vm') });
  expect(evaluate(demand, large)).toMatchObject({ certain: false });
});

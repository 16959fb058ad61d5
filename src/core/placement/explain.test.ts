import { expect, it } from 'vitest';
import type { RefusalView } from '../model/views/views.ts';
import { summariseRefusals } from './explain.ts';

const refusals = (...details: readonly (readonly [kind: string, detail: string])[]) =>
  details.map(([kind, detail], at): RefusalView => ({ child: `n${at}`, kind, detail }));

it.each<[expected: string, refusals: readonly RefusalView[]]>([
  [
    '3 nodes are not hq, 1 has port 18081 in use',
    refusals(
      ['host_port', 'has port 18081 in use'],
      ['node', 'is not hq'],
      ['node', 'is not hq'],
      ['node', 'is not hq'],
    ),
  ],
  [
    '1 node has insufficient free resources, 1 refused it: its disk is full',
    refusals(
      ['resources', 'needs 2 cores, 1.5 free'],
      ['excluded', 'refused it: its disk is full'],
    ),
  ],
  [
    '2 nodes are cordoned, 1 is a, 1 is b, 1 is c, 2 for other reasons',
    refusals(
      ...(['cordoned', 'cordoned', 'a', 'b', 'c', 'd', 'e'] as const).map(
        (state) => ['x', `is ${state}`] as const,
      ),
    ),
  ],
])('%s', (expected, given) => {
  expect(summariseRefusals(given, 'node')).toBe(expected);
});

import { describe, expect, test } from 'vitest';
import { type ExistingCluster, planTopology } from './plan-topology.ts';
import type { PoolMember } from './pool-member.ts';
import { freeNode } from './testing.ts';
import { topologySpecSchema } from './topology.ts';

type Regions = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

function plan(regions: Regions, pool: readonly PoolMember[], present: ExistingCluster[] = []) {
  const spec = topologySpecSchema.parse({ regions });
  return planTopology({ name: 'milan', spec, present }, pool);
}

/** The nodes of each planned cluster, or the reasons why there is no plan. */
function nodesOf(planned: ReturnType<typeof plan>) {
  if (!planned.ok) return planned.error;
  return Object.fromEntries(
    planned.value.map(({ members, name }) => [name, members.map(({ node }) => node)]),
  );
}

const free = ['a', 'b', 'c', 'd'].map((name) => freeNode(name));
const select = (count: number, selector = 'os=linux') => ({ select: selector, count });

describe('a plan of a topology', () => {
  test('gives each cluster its named nodes first, so that no selector takes them (topology/one-cluster-per-node)', () => {
    const regions = { north: { m1: select(2), m2: { nodes: { a: {}, b: {} } } } };
    expect(nodesOf(plan(regions, free))).toEqual({
      'milan-north-m1': ['c', 'd'],
      'milan-north-m2': ['a', 'b'],
    });
  });

  test('keeps the name of a node that is called constructor', () => {
    expect(plan({ north: { m1: select(1) } }, [freeNode('constructor')])).toMatchObject({
      value: [{ members: [{ name: 'constructor' }] }],
    });
  });

  test('keeps the nodes that a cluster has (topology/stable-clusters)', () => {
    const used = { cluster: 'milan-north-m1', topology: 'milan', isConnected: false };
    const pool = [...free, freeNode('x', { ...used, labels: null }), freeNode('y', used)];
    const present = { name: 'milan-north-m1', region: 'north', cluster: 'm1', nodes: ['x', 'y'] };
    expect(nodesOf(plan({ north: { m1: select(3) } }, pool, [present]))).toEqual({
      'milan-north-m1': ['a', 'x', 'y'],
    });
  });

  test('lets preferred nodes join first, and leave last', () => {
    const spec = topologySpecSchema.parse({ regions: { north: { m1: select(9) } } });
    const withGpu = { labels: { os: 'linux', gpu: 'nvidia' } };
    const pool = [freeNode('a'), freeNode('b', withGpu), freeNode('c'), freeNode('d', withGpu)];
    const planned = (count: number, nodes: readonly string[]) => {
      const present = [{ name: 'milan-north-m1', region: 'north', cluster: 'm1', nodes }];
      const selectionOf = () => ({ count, prefer: 'gpu' });
      return nodesOf(planTopology({ name: 'milan', spec, present, selectionOf }, pool));
    };
    expect(planned(3, ['a'])).toEqual({ 'milan-north-m1': ['a', 'b', 'd'] });
    expect(planned(2, ['a', 'b', 'd'])).toEqual({ 'milan-north-m1': ['b', 'd'] });
  });

  test('does not depend on the order of the file (topology/order-independent)', () => {
    const one = {
      north: { m1: select(1), m2: { nodes: { b: {}, a: {} } } },
      south: { m: select(1) },
    };
    const other = {
      south: { m: select(1) },
      north: { m2: { nodes: { a: {}, b: {} } }, m1: select(1) },
    };
    expect(plan(one, free)).toEqual(plan(other, free.toReversed()));
  });

  test('takes nodes that are near each other', () => {
    const at = (latitude: number) => ({ position: { latitude, longitude: 9 } });
    const pool = [freeNode('far', at(10)), freeNode('m', at(45)), freeNode('z', at(45.1))];
    expect(nodesOf(plan({ north: { m1: select(2) } }, pool))).toEqual({
      'milan-north-m1': ['m', 'z'],
    });
  });

  test.each([
    [{ nodes: { nope: {} } }, 'north/m1: nope is not in the pool'],
    [{ nodes: { gone: {} } }, 'north/m1: gone is not connected'],
    [{ nodes: { used: {} } }, 'north/m1: used belongs to rome-m1'],
    [select(9), 'north/m1: nodes for "os=linux": 9 needed, 4 available'],
    [
      select(1, 'gpu'),
      'north/m1: nodes for "gpu": 1 needed, 0 available. The next one, a, lacks gpu',
    ],
    [{ nodes: { a: { name: 'b' } }, ...select(3) }, 'north/m1: a and b would both be called b'],
  ])('says what is wrong with %j', (cluster, reason) => {
    const pool = [
      ...free,
      freeNode('gone', { isConnected: false }),
      freeNode('used', { cluster: 'rome-m1', topology: 'rome', isConnected: false }),
    ];
    expect(nodesOf(plan({ north: { m1: cluster } }, pool))).toEqual([reason]);
  });

  test('cuts long names, and keeps them different', () => {
    const long = 'x'.repeat(60);
    const names = Object.keys(nodesOf(plan({ [long]: { m1: select(1), m2: select(1) } }, free)));
    expect(new Set(names).size).toBe(2);
    for (const name of names) expect(name.length).toBeLessThanOrEqual(63);
  });
});

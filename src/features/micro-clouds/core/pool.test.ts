import { describe, expect, it } from 'vitest';
import { summaryOfNode } from '../../../core/capacity/summaries.ts';
import { parseSelector } from '../../../core/model/selector.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import { nearestMiss, type PoolQuery, poolNode, searchPool } from './pool.ts';

const GIB = 2 ** 30;
const MUNICH = { latitude: 48.137, longitude: 11.575 };
const MILAN = { latitude: 45.46, longitude: 9.19 };

function node(
  name: string,
  memoryGiB: number,
  labels: Record<string, string>,
  position?: Position,
) {
  const total = { cpuMilli: 4_000, memoryBytes: memoryGiB * GIB, diskBytes: 10 ** 10 };
  const machine = { name, total, free: total, load: 0, architecture: 'arm64', runtimes: [] };
  return poolNode(name, summaryOfNode({ ...machine, labels, position }));
}

const pool = [
  node('a', 1, { os: 'linux' }, MUNICH),
  node('b', 2, { os: 'linux', gpu: 'nvidia' }),
  node('c', 4, { os: 'linux', disk: 'flash' }, MILAN),
];

function query(text: string, more: Partial<PoolQuery> = {}): PoolQuery {
  const selector = parseSelector(text);
  if (!selector.ok) throw new Error(selector.error);
  return { selector: selector.value, ...more };
}

const found = (text: string, more: Partial<PoolQuery> = {}) =>
  searchPool(pool, query(text, more)).map(({ name }) => name);

describe('the pool', () => {
  it('knows what a node has, unless its own labels say otherwise', () => {
    expect(pool[2]?.labels).toEqual({
      os: 'linux',
      arch: 'arm64',
      cores: '4',
      memory: '4Gi',
      disk: 'flash',
    });
  });

  it.each([
    ['', ['a', 'b', 'c']],
    ['os=linux,memory>=2GB', ['b', 'c']],
    ['gpu', ['b']],
    ['disk>=10GB', ['a', 'b']],
    ['arch=amd64', []],
  ])('finds by %o: %o', (text, names) => {
    expect(found(text)).toEqual(names);
  });

  it('shows the nearest first, and nodes without a position last', () => {
    const near = { latitude: 45, longitude: 9 };
    expect(found('', { near })).toEqual(['c', 'a', 'b']);
  });

  it('compares the number of labels too, as c12s does', () => {
    const five = 'os:linux,arch:arm64,cores:2,memory:1GB,disk:1GB';
    expect(found(five)).toEqual(['a', 'b']);
    expect(found(five, { isExact: true })).toEqual(['a']);
  });

  it('names the node that lacks least', () => {
    expect(nearestMiss(pool, query('gpu=amd,memory>=4GB'))).toMatchObject({
      node: { name: 'c' },
      lacks: ['gpu=amd'],
    });
    const near = { latitude: 45, longitude: 9 };
    expect(nearestMiss(pool, query('memory>=8GB', { near }))).toMatchObject({
      node: { name: 'c' },
      lacks: ['memory>=8GB (has 4Gi)'],
    });
    expect(nearestMiss(pool, query('os', { isExact: true }))?.lacks).toEqual([
      'exactly 1 label (has 5)',
    ]);
    expect(nearestMiss([], query('os'))).toBeNull();
  });
});

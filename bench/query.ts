/**
 * The time of one search among 10,000 free nodes in the core: the most that one pool has. The nodes
 * differ in architecture, cores, memory, disk, site and position.
 */
import { performance } from 'node:perf_hooks';
import { assert } from '../src/core/base/assert.ts';
import { Prng } from '../src/core/base/prng.ts';
import { summaryOfNode } from '../src/core/capacity/summaries.ts';
import { parseSelector } from '../src/core/model/selector.ts';
import {
  nearestMiss,
  type PoolNode,
  type PoolQuery,
  poolNode,
  searchPool,
} from '../src/features/micro-clouds/core/pool.ts';
import { type Bench, type Figure, figure, median } from './bench.ts';

const NODES = 10_000;
const RUNS = 5;
const SEARCHES = 200;
const MIB = 2 ** 20;

export const query: Bench = {
  run: async ({ logProgress }) => {
    const pool = createPool();
    const near = { latitude: 45.46, longitude: 9.19 };
    const measured = (name: string, search: () => unknown, atMost?: number): Figure => {
      logProgress(name);
      const runs = Array.from({ length: RUNS }, () => medianMs(search));
      return figure(
        { name, unit: 'ms', goal: atMost === undefined ? undefined : { atMost } },
        runs,
      );
    };
    const common = queryOf('os=linux,memory>=2GB');
    const rare = queryOf('arch=arm64,memory>=12GB,site in (s1,s2)');
    const hopeless = queryOf('gpu=nvidia,memory>=1TB');
    assert(searchPool(pool, common).length > NODES / 2, 'most nodes match');
    return [
      measured('a query over 10,000 free nodes', () => searchPool(pool, common), 1),
      measured('the same, the nearest first', () => searchPool(pool, { ...common, near })),
      measured('a query that few of them match, the nearest first', () =>
        searchPool(pool, { ...rare, near }),
      ),
      measured('what the nearest node lacks if none matches', () => nearestMiss(pool, hopeless)),
    ];
  },
};

function queryOf(text: string): PoolQuery {
  const selector = parseSelector(text);
  assert(selector.ok, text);
  return { selector: selector.value };
}

function medianMs(search: () => unknown): number {
  return median(
    Array.from({ length: SEARCHES }, () => {
      const start = performance.now();
      search();
      return performance.now() - start;
    }),
  );
}

function createPool(): PoolNode[] {
  const random = new Prng(7);
  return Array.from({ length: NODES }, (_, index) => {
    const total = {
      cpuMilli: 1_000 * 2 ** (index % 4),
      memoryBytes: Math.floor(1_000 + random.next() * 15_000) * MIB,
      diskBytes: Math.floor(random.next() * 10 ** 6) * MIB,
    };
    const summary = summaryOfNode({
      name: `n${index}`,
      total,
      free: total,
      load: 0,
      architecture: index % 2 === 0 ? 'arm64' : 'amd64',
      runtimes: ['process'],
      labels: { os: 'linux', site: `s${index % 40}` },
      position: { latitude: 44 + random.next() * 3, longitude: 8 + random.next() * 4 },
    });
    // As from the uplink: its texts are not the same objects as those of this program.
    return poolNode(`n${index}`, JSON.parse(JSON.stringify(summary)));
  });
}

/**
 * The topologies of VineIO's experiment (section 4.2.1): binary trees of switches, where each link
 * delays packets by 5 ms. The switches below number n have the numbers 2n and 2n + 1. The figures
 * of the thesis are lost, so its text and the numbers of machines decide which switches have one.
 */
import type { Random } from '../../src/core/base/prng.ts';
import type { Position } from '../../src/core/model/spec/service.ts';
import { type PlacedHost, ROOT } from './experiment.ts';

export interface SwitchTree {
  readonly name: string;
  /** Each has a machine and a user. */
  readonly switches: readonly number[];
  /** The thesis: milliseconds by percentile. */
  readonly migration: Percentiles;
  readonly replication: Percentiles;
}

export interface Percentiles {
  readonly 1: number;
  readonly 50: number;
  readonly 75: number;
  readonly 90: number;
  readonly 99: number;
}

const LINK_MS = 5;
const TOP = 1;
/** The switches of the first three levels can have an orchestrator. */
const LAST_ORCHESTRATOR = 7;

export const SWITCH_TREES: readonly SwitchTree[] = [
  {
    name: 'A',
    switches: numbers(1, 7),
    migration: { 1: 132, 50: 208, 75: 245, 90: 257, 99: 293 },
    replication: { 1: 80, 50: 117, 75: 165, 90: 181, 99: 198 },
  },
  {
    name: 'B',
    switches: [...numbers(2, 3), ...numbers(8, 15)],
    migration: { 1: 164, 50: 302, 75: 333, 90: 400, 99: 441 },
    replication: { 1: 130, 50: 252, 75: 283, 90: 311, 99: 333 },
  },
  {
    name: 'C',
    switches: [...numbers(1, 15), 16, 19, 22, 25, 28],
    migration: { 1: 152, 50: 281, 75: 303, 90: 346, 99: 383 },
    replication: { 1: 163, 50: 365, 75: 394, 90: 418, 99: 503 },
  },
  {
    name: 'D',
    switches: numbers(1, 30),
    migration: { 1: 200, 50: 390, 75: 410, 90: 470, 99: 25_030 },
    replication: { 1: 150, 50: 424, 75: 491, 90: 524, 99: 608 },
  },
];

/** `name`: ends with the number of its switch. The root is at the top. */
export function delayMs(one: string, other: string): number {
  let [a, b] = [switchOf(one), switchOf(other)];
  let links = 0;
  for (; a !== b; links += 1)
    if (a > b) a >>= 1;
    else b >>= 1;
  return links * LINK_MS;
}

/** A switch has an orchestrator if there are machines below it. Hosts join the nearest above. */
export function hierarchyOf({ switches }: SwitchTree) {
  const last = Math.min(LAST_ORCHESTRATOR, Math.max(...switches) >> 1);
  const nameOf = (number: number) => (number === TOP ? ROOT : `cluster-${number}`);
  const clusters = numbers(TOP + 1, last).map(nameOf);
  const parentOf = (name: string) => {
    let number = clusters.includes(name) ? switchOf(name) >> 1 : switchOf(name);
    while (number > last) number >>= 1;
    return nameOf(number);
  };
  return { clusters, parentOf };
}

function switchOf(name: string): number {
  return Number(/\d+$/.exec(name)?.[0] ?? TOP);
}

/** Two positions that are near are seldom near in the tree. */
export function placeRandomly(prefix: string, tree: SwitchTree, random: Random): PlacedHost[] {
  return positionsInMunich(tree.switches.length)
    .map((position) => ({ position, order: random.next() }))
    .sort((one, other) => one.order - other.order)
    .map(({ position }, index) => ({ name: `${prefix}-${tree.switches[index]}`, position }));
}

function positionsInMunich(count: number): Position[] {
  const columns = Math.ceil(Math.sqrt(count));
  return Array.from({ length: count }, (_, index) => ({
    latitude: 48.06 + (0.18 * Math.floor(index / columns)) / columns,
    longitude: 11.36 + (0.36 * (index % columns)) / columns,
  }));
}

function numbers(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

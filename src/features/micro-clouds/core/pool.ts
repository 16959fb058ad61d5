/** Searches the pool, which is the set of free nodes from which an orchestrator forms clusters. */

import { distanceKm } from '../../../core/capacity/geo.ts';
import type { Labels } from '../../../core/model/labels.ts';
import type { Summary } from '../../../core/model/messages/summary.ts';
import {
  countUnmet,
  labelsOfNode,
  lacksOf,
  matchesParsed,
  type ParsedLabels,
  parseLabels,
  type Selector,
} from '../../../core/model/selector.ts';
import type { Position } from '../../../core/model/spec/service.ts';

export interface PoolNode {
  readonly name: string;
  readonly labels: Labels;
  readonly parsedLabels: ParsedLabels;
  readonly position: Position | undefined;
}

export interface PoolQuery {
  readonly selector: Selector;
  /** If set, results are sorted by their distance from this position. */
  readonly near?: Position | undefined;
  /**
   * The rule of c12s: a node matches only if it has as many labels as the selector has conditions
   * (equations 4.9 to 4.11).
   */
  readonly isExact?: boolean | undefined;
}

export interface MissedNode {
  readonly node: PoolNode;
  /** The conditions that the node does not meet. */
  readonly lacks: readonly string[];
}

/** Builds a pool entry from `summary`, which must describe a single node. */
export function poolNode(name: string, summary: Summary): PoolNode {
  const labels = labelsOfNode(summary);
  const position = summary.groups[0]?.position;
  return { name, labels, parsedLabels: parseLabels(labels), position };
}

/** The nodes that match, in the order of the pool, or the nearest first. */
export function searchPool(nodes: Iterable<PoolNode>, query: PoolQuery): PoolNode[] {
  const { isExact = false, near, selector } = query;
  const found: PoolNode[] = [];
  for (const node of nodes)
    if (matchesParsed(selector, node.parsedLabels))
      if (!isExact || node.parsedLabels.size === selector.length) found.push(node);
  if (!near) return found;
  return found
    .map((node) => ({ node, distance: distanceTo(node, near) ?? FARTHEST }))
    .sort((a, b) => a.distance - b.distance)
    .map(({ node }) => node);
}

/**
 * The node with the fewest unmet conditions, with ties broken by distance. Null if no node is free.
 */
export function nearestMiss(nodes: Iterable<PoolNode>, query: PoolQuery): MissedNode | null {
  let best: PoolNode | null = null;
  let least = Number.POSITIVE_INFINITY;
  for (const node of nodes) {
    const count = countUnmet(query.selector, node.parsedLabels);
    if (count > least || (count === least && !isNearer(node, best, query.near))) continue;
    best = node;
    least = count;
  }
  return best && { node: best, lacks: lacksOfNode(best, query) };
}

/** Returns the node's distance from `from` in kilometres, or null if the node has no position. */
export function distanceTo({ position }: PoolNode, from: Position): number | null {
  return position ? distanceKm(from, position) : null;
}

/**
 * Compares two distances for sorting, with nodes that have no position last. Two such nodes compare
 * as NaN, which means that neither is nearer.
 */
export function compareDistances(a: number | null, b: number | null): number {
  return (a ?? FARTHEST) - (b ?? FARTHEST);
}

const FARTHEST = Number.POSITIVE_INFINITY;

function isNearer(node: PoolNode, than: PoolNode | null, from: Position | undefined): boolean {
  if (!than || !from) return false;
  return compareDistances(distanceTo(node, from), distanceTo(than, from)) < 0;
}

function lacksOfNode({ labels }: PoolNode, { isExact, selector }: PoolQuery): readonly string[] {
  const lacks = lacksOf(selector, labels);
  const { length: wanted } = selector;
  const { length: count } = Object.keys(labels);
  if (!isExact || count === wanted) return lacks;
  return [...lacks, `exactly ${wanted} ${wanted === 1 ? 'label' : 'labels'} (has ${count})`];
}

/**
 * The clusters and regions that a ScalingPolicy adds to a topology (c12s, section 4.10). Each is a
 * copy of a declared one, such as `north/m1-2` or `north-2/m1`. Copies exist only in the plan, so
 * the topology's spec stays as the user wrote it.
 */
import type { PlannedCluster } from '../../plan-topology.ts';
import {
  type ClusterSpec,
  clustersOf,
  type PlacedCluster,
  type TopologySpec,
} from '../../topology.ts';
import type { ScalingPolicySpec } from './schema.ts';

export interface CopiedCluster extends PlacedCluster {
  /** The path of the cluster or the region that was copied. */
  readonly copyOf: string;
}

/** `TOPOLOGY/REGION/CLUSTER`, or `TOPOLOGY/REGION` for a policy that scales regions. */
export function scaledPathOf({
  cluster,
  region,
}: Pick<ScalingPolicySpec, 'cluster' | 'region'>): string {
  return cluster ?? region ?? '';
}

/** Whether the path names this cluster or its region. */
export function isAtPath(path: string, one: Pick<PlacedCluster, 'region' | 'cluster'>): boolean {
  const [, region, cluster = one.cluster] = path.split('/');
  return one.region === region && one.cluster === cluster;
}

/** The planned clusters of the original at `path` and of each copy. Empty without the original. */
export function plannedUnits(planned: readonly PlannedCluster[], path: string): PlannedCluster[][] {
  const original = planned.filter((one) => !one.copyOf && isAtPath(path, one));
  if (original.length === 0) return [];
  const copies = new Map<string, PlannedCluster[]>();
  for (const one of planned.filter(({ copyOf }) => copyOf === path)) {
    const name = isRegionPath(path) ? one.region : one.cluster;
    copies.set(name, [...(copies.get(name) ?? []), one]);
  }
  return [original, ...copies.values()];
}

/** Nodes that are listed by name cannot be in a second cluster. */
export function isCopyable({ nodes }: ClusterSpec): boolean {
  return Object.keys(nodes).length === 0;
}

/** The copies that bring the cluster or region at each path to its count, the original included. */
export function listCopies(
  spec: Pick<TopologySpec, 'regions'>,
  counts: ReadonlyMap<string, number>,
): CopiedCluster[] {
  return [...counts].flatMap(([path, count]) => {
    const originals = clustersOf(spec).filter((one) => isAtPath(path, one));
    const [first] = originals;
    if (!first || !originals.every((one) => isCopyable(one.spec))) return [];
    const field = isRegionPath(path) ? 'region' : 'cluster';
    const declared = Object.keys(
      (field === 'region' ? spec.regions : spec.regions[first.region]) ?? {},
    );
    return numberedNames(first[field], count - 1, declared).flatMap((name) =>
      originals.map((one) => ({ ...one, [field]: name, copyOf: path })),
    );
  });
}

export function withCopies(
  declared: TopologySpec['regions'],
  copies: readonly CopiedCluster[],
): TopologySpec['regions'] {
  const regions = { ...declared };
  for (const { cluster, region, spec } of copies)
    regions[region] = { ...regions[region], [cluster]: spec };
  return regions;
}

function isRegionPath(path: string): boolean {
  return path.split('/').length === 2;
}

function numberedNames(original: string, count: number, taken: readonly string[]): string[] {
  const names: string[] = [];
  for (let number = 2; names.length < count; number += 1)
    if (!taken.includes(`${original}-${number}`)) names.push(`${original}-${number}`);
  return names;
}

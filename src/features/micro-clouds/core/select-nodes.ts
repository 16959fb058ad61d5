/**
 * Selects nodes that are near each other, so that a cluster is fast and rarely fails as a whole.
 * Nodes in the same network come first, then the nearest ones.
 */
import { must } from '../../../core/base/assert.ts';
import { distanceKm, HALF_WAY_ROUND_KM } from '../../../core/capacity/geo.ts';
import type { PoolMember } from './pool-member.ts';

/** The label with the network of a node, such as `192.168.7.0/24`. */
export const NETWORK_LABEL = 'network';

/**
 * The maximum distance at which nodes with the same network label are treated as being in one
 * network. Different sites can use the same private addresses.
 */
const SAME_SITE_KM = 25;

/**
 * How many nodes are tried as the centre of a cluster. The cap keeps the time linear in the pool
 * size.
 */
const CENTRES_MAX = 64;

/**
 * Selects `count` candidates that are near each other and near the cluster's existing `members`, or
 * fewer if there are not enough. The result does not depend on the order of the input.
 */
export function selectNear(
  candidates: readonly PoolMember[],
  count: number,
  members: readonly PoolMember[],
): readonly PoolMember[] {
  const sorted = candidates.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  if (sorted.length <= count) return sorted;
  const centres = members.length > 0 ? members.slice(0, 1) : spreadOver(sorted, CENTRES_MAX);
  let best: readonly PoolMember[] = [];
  let leastKm = Number.POSITIVE_INFINITY;
  for (const centre of centres) {
    const near = sorted
      .map((node) => ({ node, km: separationKm(centre, node) }))
      .sort((a, b) => a.km - b.km)
      .slice(0, count);
    const km = near.reduce((sum, one) => sum + one.km, 0);
    if (km >= leastKm) continue;
    leastKm = km;
    best = near.map(({ node }) => node);
  }
  return best;
}

function spreadOver(nodes: readonly PoolMember[], most: number): readonly PoolMember[] {
  const step = Math.max(1, nodes.length / most);
  const picked: PoolMember[] = [];
  for (let at = 0; at < nodes.length; at += step)
    picked.push(must(nodes[Math.floor(at)], 'a node'));
  return picked;
}

/**
 * Returns the distance between two nodes, or 0 if they are in the same network. Nodes without a
 * position are treated as far apart.
 */
function separationKm(one: PoolMember, other: PoolMember): number {
  if (one.name === other.name) return 0;
  const network = one.labels?.[NETWORK_LABEL];
  const isOneNetwork = network !== undefined && network === other.labels?.[NETWORK_LABEL];
  if (!one.position || !other.position) return isOneNetwork ? 0 : HALF_WAY_ROUND_KM;
  const km = distanceKm(one.position, other.position);
  return isOneNetwork && km < SAME_SITE_KM ? 0 : km;
}

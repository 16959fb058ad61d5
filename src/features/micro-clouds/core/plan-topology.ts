/**
 * Decides which nodes each cluster of a topology gets. It changes nothing.
 *
 *  - topology/one-cluster-per-node: A node is in at most one cluster. Free nodes count as
 *    available, and those that the topology has already.
 *  - topology/stable-clusters: A cluster keeps its name and the nodes that it has, as far as the
 *    new spec allows.
 *  - topology/order-independent: The result does not depend on the order of regions, clusters or
 *    nodes in the spec.
 */

import { idPrefixOf, namespaceOf } from '../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { textHash } from '../../../core/base/text-hash.ts';
import { lacksOf, matches, parseSelector, type Selector } from '../../../core/model/selector.ts';
import type { LeadershipMode } from '../../../core/model/views/replicas.ts';
import type { PoolMember } from './pool-member.ts';
import { selectNear } from './select-nodes.ts';
import { type ClusterSpec, clustersOf, type PlacedCluster, type TopologySpec } from './topology.ts';
import type { PlannedMember } from './voters.ts';

/** What a cluster of a topology should be. */
export interface PlannedCluster {
  /** The cluster's name as a child of the home orchestrator. */
  readonly name: string;
  readonly region: string;
  readonly cluster: string;
  readonly leadership: LeadershipMode;
  readonly retention?: number | undefined;
  readonly dedicatedTo?: string | undefined;
  /** How many of its members vote. */
  readonly voters: number;
  readonly members: readonly PlannedMember[];
  /** How many of the members are selected by their labels. */
  readonly count?: number | undefined;
  /** Set if a ScalingPolicy has added the cluster: the path of the copied cluster or region. */
  readonly copyOf?: string | undefined;
  /** The first formation number of a cluster with the same name, which must be dissolved first. */
  readonly replaces?: number | undefined;
}

/** A cluster that the topology has already. */
export interface ExistingCluster {
  readonly name: string;
  readonly region: string;
  readonly cluster: string;
  readonly nodes: readonly string[];
}

/** How a cluster selects nodes if it has a ScalingPolicy, or has changed since it was declared. */
export interface Selection {
  readonly count: number;
  /** A selector for the nodes that join first and leave last. */
  readonly prefer: string;
}

export interface TopologyToPlan {
  readonly name: string;
  readonly spec: Pick<TopologySpec, 'regions' | 'dedicated'>;
  readonly present: readonly ExistingCluster[];
  /** The names of the clusters of other topologies. */
  readonly takenNames?: readonly string[];
  /** Returns a selection that overrides the `count` declared for a cluster. */
  readonly selectionOf?: (cluster: PlacedCluster) => Selection | null;
  /** Nodes that selectors skip because they have been unreachable for too long. */
  readonly lost?: ReadonlySet<string>;
  /** Nodes that hold a volume. A shrinking cluster releases them last. */
  readonly holders?: ReadonlySet<string>;
  /**
   * Whether the clusters are formed alongside the current ones, which keep their nodes, instead of
   * replacing them.
   */
  readonly areCanaries?: boolean;
}

type ClusterToPlan = PlacedCluster & {
  readonly name: string;
  readonly present: readonly string[];
  readonly selector: Selector;
  readonly preferred: Selector;
};

const NAME_LENGTH = 63;

/**
 * Builds a cluster's name, such as `milan-north-m1`, or `shop-milan-north-m1` in the namespace
 * `shop`. A name that is too long is truncated and gets a hash suffix.
 */
function clusterName(topology: string, region: string, cluster: string): string {
  const name = `${idPrefixOf(topology).replace('_', '-')}-${region}-${cluster}`;
  if (name.length <= NAME_LENGTH) return name;
  const hash = textHash([topology, '/', region, '/', cluster]).toString(36);
  return `${name.slice(0, NAME_LENGTH - hash.length - 1)}-${hash}`;
}

/** Whether `newName` could give a cluster of the topology this name, with or without a number. */
export function mayNameCluster(topology: string, spec: TopologySpec, name: string): boolean {
  // The number of a truncated name is hidden in its hash, which has at most 7 characters.
  const keptLength = NAME_LENGTH - 8;
  return clustersOf(spec).some(({ cluster, region }) => {
    const plain = clusterName(topology, region, cluster);
    if (name.length === NAME_LENGTH && name.startsWith(plain.slice(0, keptLength))) return true;
    return name === plain || name.replace(/-\d+$/, '') === plain;
  });
}

/** Returns the plan, or why there is none: a line for each cluster that lacks nodes. */
export function planTopology(
  topology: TopologyToPlan,
  pool: readonly PoolMember[],
): Result<readonly PlannedCluster[], readonly string[]> {
  const planner = new TopologyPlanner(topology, pool);
  const clusters = clustersToPlan(topology, planner.problems);
  // Explicitly named nodes are assigned first, so that no selector takes them. Then each cluster
  // keeps its current nodes, so that no other cluster selects them.
  const named = clusters.map((one) => planner.takeNamed(one));
  const kept = clusters.map((one) => planner.keepSelected(one));
  const planned = clusters.map((one, at) => {
    const members = [...(named[at] ?? []), ...(kept[at] ?? [])];
    const selected = planner.select(one, members, kept[at]?.length ?? 0);
    return planCluster(topology, one, [...members, ...selected]);
  });
  const problems = [...planner.problems, ...planned.flatMap(findRepeatedNames)];
  return problems.length > 0 ? refused(problems) : ok(planned);
}

function clustersToPlan(
  { areCanaries = false, name, present, selectionOf, spec, takenNames = [] }: TopologyToPlan,
  problems: string[],
): ClusterToPlan[] {
  const placed = clustersOf(spec).sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1));
  const unmatched = areCanaries ? [] : [...present];
  const staying = placed.map((one) =>
    takeFirst(unmatched, (other) => placeOf(one) === placeOf(other)),
  );
  const names = new Set([...takenNames, ...present.map((one) => one.name)]);
  return placed.map((one, at) => {
    const { cluster, region } = one;
    // Fall back to matching by cluster name alone, so that a cluster that moves to another region
    // keeps running.
    const before = staying[at] ?? takeFirst(unmatched, (other) => other.cluster === cluster);
    const selector = parseSelector(one.spec.select ?? '');
    if (!selector.ok) problems.push(`${region}/${cluster}: ${selector.error}`);
    const ownName = before?.name ?? newName(names, [name, region, cluster]);
    names.add(ownName);
    const { count = one.spec.count, prefer = '' } = selectionOf?.(one) ?? {};
    const preferred = parseSelector(prefer);
    return {
      region,
      cluster,
      name: ownName,
      present: before?.nodes ?? [],
      spec: { ...one.spec, count },
      selector: selector.ok ? selector.value : [],
      preferred: preferred.ok ? preferred.value : [],
    };
  });
}

function placeOf({ cluster, region }: Pick<PlacedCluster, 'region' | 'cluster'>): string {
  return `${region}/${cluster}`;
}

function takeFirst(
  clusters: ExistingCluster[],
  isWanted: (cluster: ExistingCluster) => boolean,
): ExistingCluster | undefined {
  const at = clusters.findIndex(isWanted);
  return at < 0 ? undefined : clusters.splice(at, 1)[0];
}

/**
 * Chooses an unused name for a new cluster. The default name may be taken by a canary, a moved
 * cluster or another topology: `eu-milan.shop` and `milan.shop-eu` both begin with `shop-eu-milan`.
 */
function newName(
  taken: ReadonlySet<string>,
  [topology, region, cluster]: readonly [string, string, string],
): string {
  let name = clusterName(topology, region, cluster);
  for (let count = 2; taken.has(name); count += 1)
    name = clusterName(topology, region, `${cluster}-${count}`);
  return name;
}

class TopologyPlanner {
  readonly problems: string[] = [];
  readonly #topology: TopologyToPlan;
  readonly #pool: ReadonlyMap<string, PoolMember>;
  readonly #taken = new Set<string>();

  constructor(topology: TopologyToPlan, pool: readonly PoolMember[]) {
    this.#topology = topology;
    this.#pool = new Map(pool.map((node) => [node.name, node]));
  }

  takeNamed({ cluster, region, spec }: ClusterToPlan): readonly PoolMember[] {
    const names = Object.keys(spec.nodes).sort();
    return names.flatMap((name) => {
      const node = this.#pool.get(name);
      const problem = node ? this.#problemOf(node) : 'is not in the pool';
      if (problem !== null) this.problems.push(`${region}/${cluster}: ${name} ${problem}`);
      if (!node || problem !== null) return [];
      this.#taken.add(name);
      return [node];
    });
  }

  keepSelected({ preferred, present, selector, spec }: ClusterToPlan): readonly PoolMember[] {
    const { holders = new Set() } = this.#topology;
    const kept = present
      .flatMap((name) => this.#pool.get(name) ?? [])
      .filter((node) => this.#isSelectable(node, selector))
      .sort((a, b) => Number(isPreferred(b, preferred)) - Number(isPreferred(a, preferred)))
      .sort((a, b) => Number(holders.has(b.name)) - Number(holders.has(a.name)))
      .slice(0, spec.count ?? 0);
    for (const node of kept) this.#taken.add(node.name);
    return kept;
  }

  /**
   * Selects the nodes that the cluster still needs to reach its `count`. `selected` is how many of
   * `members` already count towards it.
   */
  select(
    { cluster, preferred, region, selector, spec }: ClusterToPlan,
    members: readonly PoolMember[],
    selected: number,
  ): readonly PoolMember[] {
    const lacking = (spec.count ?? 0) - selected;
    if (lacking <= 0) return [];
    const candidates = [...this.#pool.values()].filter((node) =>
      this.#isSelectable(node, selector),
    );
    const first = candidates.filter((node) => isPreferred(node, preferred));
    const others = candidates.filter((node) => !isPreferred(node, preferred));
    const nodes = [...selectNear(first, lacking, members)];
    nodes.push(...selectNear(others, lacking - nodes.length, [...members, ...nodes]));
    for (const node of nodes) this.#taken.add(node.name);
    if (nodes.length < lacking) {
      const lack = this.#explainLack(spec, selector, selected + nodes.length);
      this.problems.push(`${region}/${cluster}: ${lack}`);
    }
    return nodes;
  }

  /** Returns why the node is unavailable, or null if it is available. */
  #problemOf({ cluster, isConnected, topology }: PoolMember): string | null {
    const isOwn = topology === this.#topology.name && !this.#topology.areCanaries;
    if (cluster !== null) return isOwn ? null : `belongs to ${cluster}`;
    return isConnected ? null : 'is not connected';
  }

  #isSelectable(node: PoolMember, selector: Selector): boolean {
    return (
      !this.#taken.has(node.name) &&
      !this.#topology.lost?.has(node.name) &&
      this.#problemOf(node) === null &&
      // Assume that a node with unknown labels matches. It is working in a cluster, so its labels
      // matched when it was selected.
      (node.labels === null || matches(selector, node.labels))
    );
  }

  /** Reports how many nodes match, and what the closest non-matching node lacks. */
  #explainLack({ count, select }: ClusterSpec, selector: Selector, found: number): string {
    const said = `nodes for "${select}": ${count} needed, ${found} available`;
    const [next] = [...this.#pool.values()]
      .filter((node) => !this.#taken.has(node.name) && this.#problemOf(node) === null)
      .map(({ labels, name }) => ({ name, lacks: lacksOf(selector, labels ?? {}) }))
      .filter(({ lacks }) => lacks.length > 0)
      .sort((a, b) => a.lacks.length - b.lacks.length);
    return next ? `${said}. The next one, ${next.name}, lacks ${next.lacks.join(', ')}` : said;
  }
}

function isPreferred({ labels }: PoolMember, preferred: Selector): boolean {
  return labels !== null && matches(preferred, labels);
}

function planCluster(
  { name: topology, spec: { dedicated } }: TopologyToPlan,
  { cluster, name, region, spec }: ClusterToPlan,
  nodes: readonly PoolMember[],
): PlannedCluster {
  const place = { topology, region, cluster };
  const members = nodes.map(({ name, publicKeyFingerprint }) => {
    const own = Object.hasOwn(spec.nodes, name) ? spec.nodes[name] : undefined;
    return {
      node: name,
      name: own?.name ?? name,
      publicKeyFingerprint,
      labels: { ...(own?.labels ?? spec.labels), ...place },
    };
  });
  return {
    name,
    region,
    cluster,
    leadership: spec.leadership,
    retention: spec.retention,
    dedicatedTo: dedicated ? namespaceOf(topology) : undefined,
    count: spec.count,
    voters: Math.min(spec.voters ?? (nodes.length >= 3 ? 3 : 1), nodes.length),
    members: members.sort((a, b) => (a.node < b.node ? -1 : 1)),
  };
}

/**
 * Returns an error for each duplicate member name. A selected node may have the same name that the
 * spec assigns to another node.
 */
function findRepeatedNames({ cluster, members, region }: PlannedCluster): readonly string[] {
  const nodes = new Map<string, string>();
  return members.flatMap(({ name, node }) => {
    const other = nodes.get(name);
    nodes.set(name, node);
    return other === undefined
      ? []
      : [`${region}/${cluster}: ${other} and ${node} would both be called ${name}`];
  });
}

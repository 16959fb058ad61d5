/**
 * The sequence in which an upgrade reaches the nodes of a tree (ADR 0045).
 *
 *  - upgrade/replicas-restart-last: A replica restarts only after all nodes below its orchestrator,
 *    and never together with another replica of it. The leader is the last, unless it
 *    converts the log for the others (cli/group-conversion.ts).
 *  - upgrade/first-node-alone: The first node of a cluster goes alone. So one replica fetches the
 *    package from the parent, and the others fetch it from that replica.
 */

/** An orchestrator, and all that is connected below it. */
export interface OrchestratorTree {
  /** Empty for the root. */
  readonly path: readonly string[];
  /** Includes free nodes. */
  readonly workers: readonly string[];
  readonly replicas: readonly { readonly name: string; readonly leads: boolean }[];
  readonly clusters: readonly OrchestratorTree[];
}

export interface NodeToUpgrade {
  /** The path of the node's orchestrator. */
  readonly cluster: readonly string[];
  readonly name: string;
  readonly isReplica: boolean;
}

export function sequenceNodes(tree: OrchestratorTree): NodeToUpgrade[] {
  const { path: cluster } = tree;
  const replicas = tree.replicas.toSorted((a, b) => Number(a.leads) - Number(b.leads));
  return [
    ...tree.workers.map((name) => ({ cluster, name, isReplica: false })),
    ...tree.clusters.flatMap(sequenceNodes),
    ...replicas.map(({ name }) => ({ cluster, name, isReplica: true })),
  ];
}

export class UpgradeSchedule {
  readonly #waiting: NodeToUpgrade[];
  readonly #running = new Set<NodeToUpgrade>();
  /** The paths of the clusters that already have the package. */
  readonly #supplied = new Set<string>();
  readonly #maxParallel: number;

  /** `nodes` must be in the order that `sequenceNodes` returns. */
  constructor(nodes: readonly NodeToUpgrade[], maxParallel: number) {
    this.#waiting = [...nodes];
    this.#maxParallel = maxParallel;
  }

  /** The nodes whose upgrade has not started. */
  get waiting(): readonly NodeToUpgrade[] {
    return this.#waiting;
  }

  /**
   * Returns a node that may start now, or null if another one must finish first or none is left.
   */
  take(): NodeToUpgrade | null {
    if (this.#running.size >= this.#maxParallel) return null;
    const index = this.#waiting.findIndex((node, at) => this.#mayBegin(node, at));
    const [node] = index === -1 ? [] : this.#waiting.splice(index, 1);
    if (node) this.#running.add(node);
    return node ?? null;
  }

  /**
   * Marks the node's upgrade as finished. If `hasFetched` is set, the node downloaded the package,
   * so the clusters above it now have it too.
   */
  ended(node: NodeToUpgrade, hasFetched: boolean): void {
    this.#running.delete(node);
    if (hasFetched) for (const cluster of clustersAbove(node)) this.#supplied.add(cluster);
  }

  #mayBegin(node: NodeToUpgrade, index: number): boolean {
    const running = [...this.#running];
    if (node.isReplica) {
      const unfinished = [...running, ...this.#waiting.slice(0, index)];
      // A replica waits for all nodes below its orchestrator (upgrade/replicas-restart-last).
      if (unfinished.some((other) => isBelow(other, node.cluster))) return false;
    }
    const unsupplied = clustersAbove(node).filter((cluster) => !this.#supplied.has(cluster));
    // Until a cluster has the package, only one of its nodes is upgraded at a time
    // (upgrade/first-node-alone).
    return !running.some((other) => clustersAbove(other).some((one) => unsupplied.includes(one)));
  }
}

/**
 * Lists the paths of the clusters that contain the node. For a node in `eu/munich`, these are `eu`
 * and `eu/munich`.
 */
function clustersAbove({ cluster }: NodeToUpgrade): string[] {
  return cluster.map((_, index) => cluster.slice(0, index + 1).join('/'));
}

function isBelow({ cluster }: NodeToUpgrade, path: readonly string[]): boolean {
  return path.every((name, index) => cluster[index] === name);
}

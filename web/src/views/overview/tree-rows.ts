/** Clusters and nodes as the rows of a tree. */
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { childCondition, type HealthCondition, isProblem, severityOf } from '../../state/health.ts';

export interface TreeRow extends HealthCondition {
  /** The row's path, such as `garching` or `garching/n2`. */
  readonly path: string;
  readonly isCluster: boolean;
  /** The children that this row sums up. */
  readonly parts: readonly ChildView[];
  readonly below: readonly TreeRow[];
}

/**
 * Builds the tree of clusters and nodes. The names in `nodes` must be full paths, because nested
 * clusters are inferred from them.
 */
export function buildTree(
  clusters: readonly ChildView[],
  nodes: readonly ChildView[],
  prefix = '',
): TreeRow[] {
  const views = new Map(clusters.map((cluster) => [cluster.name, cluster]));
  const nodesByCluster = new Map(clusters.map(({ name }): [string, ChildView[]] => [name, []]));
  const leaves: TreeRow[] = [];
  for (const node of nodes) {
    const end = node.name.indexOf('/', prefix.length);
    if (end === -1) {
      leaves.push({
        ...childCondition(node),
        path: node.name,
        isCluster: false,
        parts: [node],
        below: [],
      });
      continue;
    }
    const path = node.name.slice(0, end);
    if (!nodesByCluster.has(path)) nodesByCluster.set(path, []);
    nodesByCluster.get(path)?.push(node);
  }
  const branches = [...nodesByCluster].map(([path, inside]) => {
    const view = views.get(path);
    return {
      ...clusterCondition(view, inside),
      path,
      isCluster: true,
      parts: view ? [view] : inside,
      below: buildTree([], inside, `${path}/`),
    };
  });
  return [...branches, ...leaves];
}

/**
 * Returns a cluster's health. If the cluster itself is ready, this is the worst state among its
 * nodes.
 */
function clusterCondition(
  view: ChildView | undefined,
  nodes: readonly ChildView[],
): HealthCondition {
  if (view !== undefined && view.state !== 'ready') return childCondition(view);
  const problems = nodes.map(childCondition).filter(({ health }) => isProblem(health));
  const [worst] = problems.sort((a, b) => severityOf(b.health) - severityOf(a.health));
  if (worst === undefined) return { health: 'good', label: 'ready' };
  const count = problems.filter(({ label }) => label === worst.label).length;
  return { health: worst.health, label: `${count} ${worst.label}` };
}

/**
 * Counts the nodes in a row. A cluster's summary only counts connected nodes, so it is just a
 * fallback for when the nodes are unknown.
 */
export function countNodes({ isCluster, parts, below }: TreeRow): number {
  if (!isCluster) return 1;
  return below.reduce((sum, row) => sum + countNodes(row), 0) || (parts[0]?.summary?.nodes ?? 0);
}

export function visibleRows(
  rows: readonly TreeRow[],
  isOpen: (row: TreeRow) => boolean,
): TreeRow[] {
  return rows.flatMap((row) => (isOpen(row) ? [row, ...visibleRows(row.below, isOpen)] : row));
}

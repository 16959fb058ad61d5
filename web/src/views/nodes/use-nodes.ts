/** The nodes of this orchestrator and of all clusters below it. */
import { useMemo } from 'preact/hooks';
import type { NodeList } from '../../../../src/api/schemas.ts';
import { useAllNodes } from '../../api/use-polling.ts';
import { children, compareNames } from '../../state/live.ts';

/**
 * The polling intervals. Polling is needed because the watch includes neither the nodes of clusters
 * nor any node's resource usage.
 */
const EVERY_MS = { withClusters: 3_000, forUse: 15_000 };

export function useNodes(): NodeList {
  const own = children.value;
  const hasClusters = own.some(({ kind }) => kind === 'cluster');
  const { value } = useAllNodes(hasClusters ? EVERY_MS.withClusters : EVERY_MS.forUse);
  return useMemo(() => {
    const polled = value?.items ?? [];
    const uses = new Map(polled.map(({ name, use }) => [name, use]));
    const ownNodes = own
      .filter(({ kind }) => kind === 'node')
      .map((node) => ({ ...node, use: uses.get(node.name) }));
    const items = [...ownNodes, ...polled.filter(({ name }) => name.includes('/'))]
      // Skip pool nodes that are in use, because their formed cluster lists them too.
      .filter(({ state }) => state !== 'used')
      .sort((a, b) => compareNames(a.name, b.name));
    return { items, unanswered: value?.unanswered ?? [] };
  }, [own, value]);
}

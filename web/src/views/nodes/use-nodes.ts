/** The nodes of this orchestrator and of all sites below it, including the offline ones. */
import { useMemo } from 'preact/hooks';
import type { NodeList } from '../../../../src/api/schemas.ts';
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';
import { useAllNodes } from '../../api/use-polling.ts';
import { children, compareNames } from '../../state/live.ts';
import { offlineSiteOf, sites } from '../../state/places.ts';

/**
 * The polling intervals. Polling is needed because the watch includes neither the nodes of clusters
 * nor any node's resource usage.
 */
const EVERY_MS = { withClusters: 3_000, forUse: 15_000 };

/** `isLoading` means that the sites have not responded yet, so their nodes are missing. */
export function useNodes(): NodeList & { readonly isLoading: boolean } {
  const own = children.value;
  const known = sites.value;
  const hasClusters = own.some(({ kind }) => kind === 'cluster');
  const { error, value } = useAllNodes(hasClusters ? EVERY_MS.withClusters : EVERY_MS.forUse);
  const isLoading = hasClusters && !value && !error;
  return useMemo(() => {
    const polled = value?.items ?? [];
    const uses = new Map(polled.map(({ name, use }) => [name, use]));
    const ownNodes = own
      .filter(({ kind }) => kind === 'node')
      .map((node) => ({ ...node, use: uses.get(node.name) }));
    const below = polled.filter(({ name }) => name.includes('/') && !offlineSiteOf(name));
    const items = [...ownNodes, ...below, ...known.flatMap(lastKnownNodes)]
      // Skip pool nodes that are in use, because their formed cluster lists them too.
      .filter(({ state }) => state !== 'used')
      .sort((a, b) => compareNames(a.name, b.name));
    return { items, isLoading, unanswered: value?.unanswered ?? [] };
  }, [own, known, value, isLoading]);
}

/** An offline site cannot list its nodes, but they must not vanish from lists and totals. */
function lastKnownNodes(site: SiteView): ChildView[] {
  if (site.state !== 'offline') return [];
  return site.nodes.map(({ name }) => ({
    name: `${site.name}/${name}`,
    kind: 'node',
    state: 'silent',
    software: '',
    registeredAtMs: site.createdAtMs,
    lastHeardMs: site.lastContactMs,
    instances: 0,
    summary: null,
  }));
}

/** The nodes that have a position, on the map. */
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { Badge } from '../../components/badge.tsx';
import type { MapMark } from '../../map/marks.ts';
import { WorldMap } from '../../map/world-map.tsx';
import { childCondition } from '../../state/health.ts';
import { clusterHref, nodeHref } from '../../state/places.ts';

/**
 * Builds a map mark for each node with a position. A cluster whose nodes are unknown gets a single
 * mark, based on its last summary.
 */
export function siteMarks(clusters: readonly ChildView[], nodes: readonly ChildView[]): MapMark[] {
  const answered = new Set(
    nodes.filter(({ summary }) => summary !== null).map(({ name }) => name.split('/', 1)[0]),
  );
  return [...clusters.filter(({ name }) => !answered.has(name)), ...nodes].flatMap((child) => {
    const { kind, name, summary } = child;
    const position = summary?.groups.find((group) => group.position)?.position;
    if (summary === null || position === undefined) return [];
    const href = kind === 'node' ? nodeHref(name) : clusterHref(name);
    return { name, position, href, weight: summary.total.cpuMilli, ...childCondition(child) };
  });
}

interface SiteMapProps {
  readonly marks: readonly MapMark[];
  readonly nodes: readonly ChildView[];
}

export function SiteMap({ marks, nodes }: SiteMapProps) {
  const missing = nodes.filter(({ summary }) => !summary?.groups[0]?.position).length;
  return (
    <WorldMap label="Map of the nodes" marks={marks}>
      <Badge health="good" label="ready" />
      <Badge health="idle" label="not accepting workloads" />
      <Badge health="warning" label="offline" />
      <Badge health="bad" label="lost" />
      {missing > 0 && <span class="actions">{missing} without a position</span>}
    </WorldMap>
  );
}

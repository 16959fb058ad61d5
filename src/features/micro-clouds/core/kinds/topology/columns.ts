import type { KindColumn } from '../../../../../core/kinds/kind.ts';
import { formatLabels } from '../../../../../core/kinds/kind.ts';
import type { TopologyView } from './schema.ts';

export const topologyColumns: readonly KindColumn<TopologyView>[] = [
  { head: 'STATE', value: ({ phase }) => ({ state: phase }) },
  {
    head: 'CLUSTERS',
    value: ({ clusters }) =>
      `${clusters.filter(({ state }) => state === 'ready').length}/${clusters.length}`,
  },
  {
    head: 'NODES',
    value: ({ clusters }) => String(clusters.reduce((sum, { nodes }) => sum + nodes.length, 0)),
  },
  { head: 'DEDICATED', wide: true, value: ({ spec }) => (spec.dedicated ? 'yes' : '') },
  { head: 'CPU', value: ({ usage }) => reserved(usage, 'cpuMilli') },
  { head: 'MEMORY', value: ({ usage }) => reserved(usage, 'memoryBytes') },
  { head: 'LOAD', value: ({ usage }) => (usage ? percent(usage.load) : '') },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'OPERATION', wide: true, value: ({ operation }) => operation },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];

/** The share of a resource that instances and tasks have reserved. */
export function reserved(usage: TopologyView['usage'], of: 'cpuMilli' | 'memoryBytes'): string {
  return usage?.total[of] ? percent(1 - usage.free[of] / usage.total[of]) : '';
}

export function percent(ratio: number): string {
  return `${Math.round(100 * ratio)}%`;
}

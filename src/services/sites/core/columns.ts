import { formatLabels, type KindColumn, withPending } from '../../../core/kinds/kind.ts';
import type { SiteView } from './schema.ts';
import { shownStateOf } from './site-health.ts';

export const siteColumns: readonly KindColumn<SiteView>[] = [
  { head: 'STATE', value: (site) => ({ state: shownStateOf(site) }) },
  {
    head: 'NODES',
    wide: true,
    value: ({ counts }) => (counts.nodes > 0 ? `${counts.onlineNodes}/${counts.nodes}` : ''),
  },
  {
    head: 'READY',
    value: ({ counts }) => (counts.nodes > 0 ? `${counts.readyServices}/${counts.services}` : ''),
  },
  { head: 'VERSION', value: ({ software }) => software },
  { head: 'SEEN', value: lastContact },
  { head: 'TIME ZONE', wide: true, value: ({ spec }) => spec.timeZone ?? '' },
  {
    head: 'LABELS',
    wide: true,
    value: (site) => withPending(formatLabels(site.labels), site.pendingLabels),
  },
  {
    head: 'REASON',
    value: ({ pendingLabels, reason }) => ({
      reason: reason || (pendingLabels ? 'pending labels' : ''),
    }),
  },
];

function lastContact({ lastContactMs, offlineSinceMs }: SiteView) {
  if (lastContactMs === null) return '';
  if (offlineSinceMs === null) return 'now';
  return offlineSinceMs > lastContactMs ? '?' : { sinceMs: lastContactMs };
}

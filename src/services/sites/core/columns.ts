import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import type { SiteView } from './schema.ts';

export const siteColumns: readonly KindColumn<SiteView>[] = [
  // The health of a site is known only while it is online, so one column shows both.
  { head: 'STATE', value: ({ health, state }) => ({ state: state === 'online' ? health : state }) },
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
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

function lastContact({ lastContactMs, offlineSinceMs }: SiteView) {
  if (lastContactMs === null) return '';
  if (offlineSinceMs === null) return 'now';
  return offlineSinceMs > lastContactMs ? '?' : { sinceMs: lastContactMs };
}

/** The table of sites with which `tendril status` begins, and the problems of those sites. */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import { formatAge } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatSectionLines, section } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { printable } from '../../../cli/shell.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { siteKind } from '../core/kind.ts';
import type { SiteRelease, SiteView } from '../core/schema.ts';
import { shownStateOf } from '../core/site-health.ts';

type TableContext = Pick<CellContext, 'lineWidth' | 'nowMs' | 'paint'>;

/** In a larger fleet, the table lists the sites that need attention, and counts the others. */
const SITES_SHOWN = 50;
const PROBLEMS_SHOWN = 20;

export async function readSites(client: ApiClient): Promise<readonly SiteView[]> {
  // The cast is safe, because the client has parsed the response with the kind's schema.
  return (await unlessForbidden(client.resources(siteKind), [])) as readonly SiteView[];
}

export function formatSites(sites: readonly SiteView[], context: TableContext): string {
  if (sites.length === 0) return '';
  const urgent = sites
    .filter(needsAttention)
    .sort((a, b) => Number(!!problemOf(b)) - Number(!!problemOf(a)));
  const shown = sites.length > SITES_SHOWN ? urgent.slice(0, SITES_SHOWN) : sites;
  const others = Map.groupBy(new Set(sites).difference(new Set(shown)), shownStateOf);
  const counts = [...others].map(([state, { length }]) => `${length} ${state}`).join(', ');
  const rest = counts && `Not listed: ${counts}; see tendril get sites\n`;
  return (
    (shown.length > 0 ? formatRows(shown, context) : '') + rest + formatProblems(sites, context)
  );
}

function needsAttention({ health, releases }: SiteView): boolean {
  return health !== 'healthy' || releases.some(({ running, wanted }) => running !== wanted);
}

function formatRows(sites: readonly SiteView[], { lineWidth, nowMs, paint }: TableContext): string {
  const hasSeveral =
    new Set(sites.flatMap(({ releases }) => releases.map(({ name }) => name))).size > 1;
  const hasPairs = sites.some(({ pair }) => pair);
  const rows = sites.flatMap((site) => {
    const state = shownStateOf(site);
    const health = paint[toneOf(state)](state);
    const pair = hasPairs ? [describePair(site, nowMs)] : [];
    if (site.releases.length === 0) return [[site.name, '', '', health, '', ...pair]];
    return site.releases.map((one) => [
      site.name,
      `${hasSeveral ? `${one.name} ` : ''}${one.wanted}${NOTES[one.state] ?? ''}`,
      describeRunning(one),
      health,
      describeBackup(one, nowMs),
      ...pair,
    ]);
  });
  return formatTable(
    {
      head: ['SITE', 'WANTED', 'RUNNING', 'HEALTH', 'LAST BACKUP', ...(hasPairs ? ['PAIR'] : [])],
      rows,
    },
    lineWidth,
  );
}

const NOTES: Partial<Record<SiteRelease['state'], string>> = {
  pinned: ' (pinned)',
  'rolled-back': ' (rolled back)',
};

/** A site that is offline may have switched since its last report. */
function describeRunning({ running, state }: SiteRelease): string {
  return state === 'unknown' ? `${running ?? ''}?` : String(running ?? 'none');
}

function describeBackup({ lastBackupMs }: SiteRelease, nowMs: number): string {
  if (lastBackupMs === undefined) return '';
  return lastBackupMs === null ? 'never' : `${formatAge(nowMs - lastBackupMs)} ago`;
}

function describePair({ pair, state }: SiteView, nowMs: number): string {
  if (!pair) return '';
  const age = formatAge(Math.max(0, nowMs - pair.sinceMs));
  return state === 'online' ? `${pair.state} for ${age}` : `${pair.state}?`;
}

function problemOf({ health, reason, state }: SiteView): string {
  if (state === 'offline') return reason ? `offline: ${reason}` : 'offline';
  return health === 'failed' || health === 'degraded' ? reason : '';
}

/** Twenty sites often have the same problem, which is then shown once. */
function formatProblems(sites: readonly SiteView[], { lineWidth }: TableContext): string {
  const lines = [...Map.groupBy(sites.filter(problemOf), problemOf)].map(([problem, same]) =>
    printable(`${listNames(same.map(({ name }) => name))}: ${problem}`),
  );
  if (lines.length === 0) return '';
  const more = lines.length - PROBLEMS_SHOWN;
  const shown = [...lines.slice(0, PROBLEMS_SHOWN), ...(more > 0 ? [`and ${more} more`] : [])];
  return section('Problems', formatSectionLines(shown, lineWidth));
}

/** The data that is missing or has no backup, in `tendril status` and after `tendril apply`. */
import type { ApiClient } from '../../cli/api/api-client.ts';
import { unlessForbidden } from '../../cli/api/unless-forbidden.ts';
import type { StatusPart } from '../../cli/feature.ts';
import { shownVolume } from '../../cli/namespaces.ts';
import type { CellContext } from '../../cli/output/columns.ts';
import { formatSectionLines, formatSectionTable, section } from '../../cli/output/fields.ts';
import { printable } from '../../cli/shell.ts';
import { listNames } from '../../core/base/list-names.ts';
import type { VolumeView } from '../../core/model/views/views.ts';

const SHOWN_MAX = 10;

type ShownVolume = { readonly name: string; readonly view: VolumeView };

/** No policy helps data that is missing, and a deleted service has no manifest to change. */
function findUnprotected(client: ApiClient, all: readonly VolumeView[]): ShownVolume[] {
  return all
    .filter(
      ({ application, problem, protection }) =>
        protection?.state === 'unprotected' && application !== undefined && !problem,
    )
    .map((view) => ({ view, name: shownVolume(view.name, all, client.transport.namespace) }));
}

/** One row for each volume and reason, because twenty sites often have the same one. */
function summarise(volumes: readonly ShownVolume[]): (readonly [string, string, string])[] {
  const groups = new Map<string, { name: string; reason: string; places: string[] }>();
  for (const { name, view } of volumes) {
    const { child, protection } = view;
    const reason = printable(protection?.reason ?? '');
    const key = `${name} ${reason}`;
    if (!groups.get(key)?.places.push(child)) groups.set(key, { name, reason, places: [child] });
  }
  return [...groups.values()].map(({ name, places, reason }) => [name, listNames(places), reason]);
}

function countOthers({ length }: readonly unknown[]): string {
  return length > SHOWN_MAX ? `and ${length - SHOWN_MAX} more; see tendril get volumes\n` : '';
}

export async function readUnprotected(
  client: ApiClient,
  { lineWidth }: Pick<CellContext, 'lineWidth'>,
): Promise<StatusPart> {
  const volumes = await unlessForbidden(client.volumes(), []);
  const unprotected = findUnprotected(client, volumes);
  const missing = volumes.filter(
    ({ application, problem }) => application && problem === 'missing',
  );
  const rows = summarise(unprotected);
  const grid = { head: ['VOLUME', 'NODE', 'REASON'], rows: rows.slice(0, SHOWN_MAX) };
  const table = formatSectionTable(grid, lineWidth) + countOthers(rows);
  const text = rows.length > 0 ? section('Unprotected', table) : '';
  return {
    fields: { missing, unprotected: unprotected.map(({ view }) => view) },
    text: formatMissing(missing, lineWidth) + text,
  };
}

function formatMissing(volumes: readonly VolumeView[], lineWidth: number | undefined): string {
  const lines = [...Map.groupBy(volumes, ({ name }) => name)].map(
    ([name, same]) => `${name} on ${listNames(same.map(({ child }) => child))}`,
  );
  const next = 'To continue: tendril volume restore, or tendril volume accept-loss';
  const text = formatSectionLines([...lines.slice(0, SHOWN_MAX), next], lineWidth);
  return lines.length > 0 ? section('Missing data', text + countOthers(lines)) : '';
}

/** The warnings for the data of these applications and services. */
export async function warnOfUnprotected(client: ApiClient, names: readonly string[]) {
  const all = findUnprotected(client, await unlessForbidden(client.volumes(), []));
  const rows = summarise(all.filter(({ view }) => names.includes(view.application ?? '')));
  const lines = rows
    .slice(0, SHOWN_MAX)
    .map(([name, at, reason]) => `warning: volume ${name} on ${at} is unprotected: ${reason}\n`);
  const hint = '  hint: If the data needs no backup, declare backup: none.\n';
  return rows.length > 0 ? lines.join('') + countOthers(rows) + hint : '';
}

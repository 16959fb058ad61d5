/** `tendril describe exporter`: the spec, and the buffers here and at each site. */
import { accept } from '../../../cli/api/accept.ts';
import { describeResource } from '../../../cli/describe.ts';
import type { ResourceHooks } from '../../../cli/feature.ts';
import { formatAge } from '../../../cli/output/age.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatFields, formatSectionTable, section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { exporterKind } from '../core/kind.ts';
import { type BufferList, bufferListSchema, EXPORTER_NAME } from '../core/schema.ts';

const HERE = '(here)';

export const hooks: ResourceHooks = {
  async describe(client, name, context) {
    const response = await client.transport.json('GET', '/v1/export-buffers?recursive=true');
    const buffers = accept(bufferListSchema, response);
    const isExporting = name === EXPORTER_NAME && buffers.items.some(({ site }) => site === '');
    const head = await describeResource(client, exporterKind, name, context).catch((error) => {
      if (!(isExporting && error instanceof CodedError && error.code === 'not_found')) throw error;
      return formatFields([
        ['Name', name],
        ['From', 'the parent'],
      ]);
    });
    return head + describeBuffers(buffers, context);
  },
};

function describeBuffers(
  { items, unanswered }: BufferList,
  { lineWidth, nowMs, paint }: CellContext,
): string {
  const rows = items.map(({ bytes, dropped, exportedAtMs, records, signal, site }) => [
    printable(site || HERE),
    signal,
    records === 0 ? '0' : `${records} (${readableBytes(bytes)})`,
    dropped === 0 ? '0' : paint.warn(String(dropped)),
    exportedAtMs === null ? '' : `${formatAge(nowMs - exportedAtMs)} ago`,
  ]);
  const problems = new Set([
    ...items.flatMap(({ problem, site }) => (problem ? `${site || HERE}: ${problem}\n` : [])),
    ...unanswered.map(({ cluster, reason }) => `${cluster}: ${reason}\n`),
  ]);
  const head = ['SITE', 'SIGNAL', 'WAITING', 'DROPPED', 'LAST EXPORT'];
  return (
    section('Buffers', formatSectionTable({ head, rows }, lineWidth)) +
    (problems.size === 0 ? '' : section('Problems', printable([...problems].join(''))))
  );
}

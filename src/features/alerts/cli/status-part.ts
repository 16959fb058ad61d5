/** The firing alerts in `tendril status`. */
import { list } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import type { StatusPart } from '../../../cli/feature.ts';
import { formatAge } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatSectionTable, section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { activeAlertSchema } from '../../../core/model/views/active-alert.ts';

const ALERTS_SHOWN = 20;

export async function readAlerts(
  { transport }: ApiClient,
  { lineWidth, nowMs, paint }: Pick<CellContext, 'lineWidth' | 'nowMs' | 'paint'>,
): Promise<StatusPart> {
  const response = await transport.json('GET', '/v1/active-alerts');
  const { items: alerts } = accept(list(activeAlertSchema), response);
  const rows = alerts
    .slice(0, ALERTS_SHOWN)
    .map(({ reason, severity, sinceMs, summary }) => [
      paint[severity === 'critical' ? 'bad' : 'warn'](severity),
      formatAge(nowMs - sinceMs),
      printable(reason === '' ? summary : `${summary}: ${reason}`),
    ]);
  const more = alerts.length - rows.length;
  const grid = { head: ['SEVERITY', 'AGE', 'ALERT'], rows };
  const table = formatSectionTable(grid, lineWidth);
  const rest = more > 0 ? `and ${more} more, which -o json lists\n` : '';
  return { fields: { alerts }, text: rows.length === 0 ? '' : section('Alerts', table + rest) };
}

/** Certificates in `tendril get` and `tendril describe`. */
import { list } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import type { KindListing } from '../../../cli/feature.ts';
import { formatAge, formatTime } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { type Field, formatFields } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { LINE_WIDTH, wrapText } from '../../../cli/output/wrap-text.ts';
import { printable } from '../../../cli/shell.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { type CertificateView, certificateViewSchema } from '../core/schema.ts';

export const listing: KindListing<CertificateView> = {
  columns: [
    { head: 'HOST', value: ({ host }) => host },
    { head: 'SERVICE', value: ({ service }) => service },
    { head: 'STATE', value: ({ state }) => ({ state }) },
    {
      head: 'EXPIRES',
      value: ({ issued }) => (issued ? formatTime(issued.notAfterMs).slice(0, 10) : ''),
    },
    { head: 'CHALLENGE', wide: true, value: ({ issued }) => issued?.challenge ?? '' },
    {
      head: 'REASON',
      isNeededBy: ({ reason }) => reason !== '',
      value: ({ reason }) => ({ reason }),
    },
  ],
  name: ({ host }) => host,
  namespace: ({ service }) => namespaceOf(service),
  service: ({ service }) => service,
  all: readAll,
  async one(client, host) {
    const found = (await readAll(client)).find((one) => one.host === host);
    if (found) return found;
    throw new CodedError('not_found', `certificate ${host}`);
  },
  describe: describeCertificate,
};

async function readAll({ transport }: ApiClient): Promise<readonly CertificateView[]> {
  return accept(list(certificateViewSchema), await transport.json('GET', '/v1/certificates')).items;
}

function describeCertificate(view: CertificateView, { nowMs, paint }: CellContext): string {
  const { host, issued, nextOrderAtMs, reason, service, state } = view;
  const when = (atMs: number) =>
    atMs > nowMs ? `${formatTime(atMs)}, in ${formatAge(atMs - nowMs)}` : formatTime(atMs);
  const fields: Field[] = [
    ['Host', host],
    ['Service', service],
    ['State', paint[toneOf(state)](state)],
    ['Reason', wrapText(printable(reason), LINE_WIDTH - 'Next order:  '.length).join('\n')],
    ['Expires', issued ? when(issued.notAfterMs) : ''],
    ['Next order', nextOrderAtMs === null ? '' : when(nextOrderAtMs)],
    ['Issuer', issued?.directory ?? ''],
    ['Challenge', issued?.challenge ?? ''],
    ['Serial', issued?.serial ?? ''],
    ['Key sent to', issued?.sites.join(', ') ?? ''],
  ];
  return formatFields(fields.filter(([, value]) => value !== ''));
}

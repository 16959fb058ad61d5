/** Traces in `tendril get` and `tendril describe`. */
import { list } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { KindListing } from '../../../cli/feature.ts';
import { formatAge, formatTime } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatFields, formatSectionTable, section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { SHORT_ID_LENGTH, type TraceView, traceViewSchema } from '../core/trace-views.ts';
import { describeSpan, formatOffset } from './span-texts.ts';

const shortId = ({ id }: TraceView) => id.slice(0, SHORT_ID_LENGTH);

export const listing: KindListing<TraceView> = {
  columns: [
    { head: 'NAME', value: shortId },
    { head: 'REQUEST', value: ({ name }) => name.replace(' /v1/', ' ') },
    { head: 'SUBJECT', value: ({ subject }) => subject },
    { head: 'USER', wide: true, value: ({ user }) => user },
    {
      head: 'PROBLEM',
      isNeededBy: ({ problem }) => problem !== '',
      value: ({ problem }) => ({ reason: problem }),
    },
    { head: 'AGE', value: ({ startMs }) => ({ sinceMs: startMs }) },
  ],
  name: shortId,
  namespace: ({ namespace }) => namespace,
  all: async ({ transport }) =>
    accept(list(traceViewSchema), await transport.json('GET', '/v1/traces')).items,
  one: async ({ transport }, id) =>
    accept(traceViewSchema, await transport.json('GET', `/v1/traces/${encodeURIComponent(id)}`)),
  describe: describeTrace,
};

function describeTrace(trace: TraceView, { lineWidth, nowMs, paint }: CellContext): string {
  const { id, problem, spans = [], startMs, unanswered = [], user } = trace;
  const rows = spans.map((span) => {
    const text = printable('  '.repeat(Math.min(span.depth, 8)) + describeSpan(span));
    const place = printable(span.site || span.replica);
    return [formatOffset(span, startMs), place, span.error ? paint.warn(text) : text];
  });
  const missing = unanswered.map(({ cluster, reason }) => printable(`${cluster}: ${reason}\n`));
  return [
    formatFields([
      ['Name', id],
      ['User', user],
      ['Began', `${formatTime(startMs)}, ${formatAge(nowMs - startMs)} ago`],
      ...(problem === '' ? [] : [['Problem', problem] as const]),
    ]),
    section('Steps', formatSectionTable({ head: ['TIME', 'AT', 'STEP'], rows }, lineWidth)),
    missing.length === 0 ? '' : section('Steps are missing from', missing.join('')),
  ].join('');
}

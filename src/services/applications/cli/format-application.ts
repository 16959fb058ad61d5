/** Formats the output of `tendril describe` and `tendril history` for an application. */

import { eventSection } from '../../../cli/describe.ts';
import { referenceTo } from '../../../cli/kinds.ts';
import { formatAge, formatTime } from '../../../cli/output/age.ts';
import { type CellContext, gridOf, toColumn } from '../../../cli/output/columns.ts';
import {
  type Field,
  formatFields,
  formatSectionTable,
  section,
} from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { LINE_WIDTH, wrapText } from '../../../cli/output/wrap-text.ts';
import { printable } from '../../../cli/shell.ts';
import { versionState } from '../../../cli/texts/services.ts';
import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import { describeOrigin } from '../../../core/kinds/service/columns.ts';
import type { EventView, VolumeView } from '../../../core/model/views/views.ts';
import { describeCommit } from '../core/commit.ts';
import type { ApplicationVersionView, ApplicationView, MemberChange } from '../core/view-schema.ts';

/** The changed fields of one member that `history` shows without `-o wide`. */
const FIELDS_SHOWN = 5;
const HASH_SHOWN = 12;

const SERVICE_COLUMNS: readonly KindColumn<ApplicationView['services'][number]>[] = [
  { head: 'NAME', value: ({ name }) => name },
  { head: 'STATE', value: ({ phase }) => ({ state: phase }) },
  { head: 'READY', value: ({ running, wanted }) => `${running}/${wanted}` },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

export function formatApplication(
  view: ApplicationView,
  volumes: readonly VolumeView[],
  events: readonly EventView[],
  context: CellContext,
): string {
  const { name, services, spec } = view;
  const others = spec.resources.flatMap(({ kind, metadata }) =>
    kind === 'Service' ? [] : referenceTo({ kind, name: metadata.name }),
  );
  const list = (title: string, items: readonly string[]) =>
    items.length > 0 ? section(title, printable(`${items.join('\n')}\n`)) : '';
  const table = formatSectionTable(
    gridOf(SERVICE_COLUMNS.map(toColumn), services, context),
    context.lineWidth,
  );
  const subjects = [`application/${name}`, ...services.map((one) => `service/${one.name}`)];
  return [
    formatFields(fieldsOf(view, context).filter(([, value]) => value !== '')),
    section('Services', services.length > 0 ? table : 'none\n'),
    list('Other members', others),
    list('Volumes', [...new Set(volumes.map((volume) => volume.name))]),
    eventSection(events, new Set(subjects), context),
  ].join('');
}

function fieldsOf(view: ApplicationView, { nowMs, paint }: CellContext): Field[] {
  const { createdAtMs, failedUpdate: failed, phase, updatedAtMs, version } = view;
  const { author, commit } = view.versions.at(-1) ?? {};
  const change = `changed ${formatAge(nowMs - updatedAtMs)} ago${author ? ` by ${author}` : ''}`;
  const origin = `the ${describeOrigin(view)}; change or delete the application there`;
  return [
    ['Name', view.name],
    ['State', paint[toneOf(phase)](phase)],
    ['Reason', printable(view.reason)],
    ['Labels', formatLabels(view.labels)],
    ['From', view.owner === 'parent' ? origin : ''],
    ['Version', version > 0 ? printable(`${version}, ${change}`) : 'none has worked here yet'],
    ['Commit', commit ? describeCommit(commit) : ''],
    [
      'Last update',
      failed ? printable(`version ${failed.generation} failed: ${failed.reason}`) : '',
    ],
    ['Created', `${formatTime(createdAtMs)}, ${formatAge(nowMs - createdAtMs)} ago`],
  ];
}

/** A table of the versions, with the changes of each version below its row. */
export function formatHistory(
  versions: readonly ApplicationVersionView[],
  { nowMs, paint, wide }: CellContext,
): string {
  const rows = versions.map((one, at) => {
    const { text, tone } = versionState({ ...one, isPresent: at === versions.length - 1 });
    const author = printable(one.author ?? '').replaceAll('\n', ' ');
    const age = formatAge(nowMs - one.createdAtMs);
    return [String(one.version), tone ? paint[tone](text) : text, age, author, describeCause(one)];
  });
  const head = ['VERSION', 'STATE', 'AGE', 'AUTHOR', 'CAUSE'];
  const [header, ...lines] = formatTable({ head, rows }).split('\n');
  const blocks = versions.flatMap(({ changes, commit, reason }, at) => [
    lines[at],
    ...(commit
      ? [`  commit ${wrapText(describeCommit(commit), LINE_WIDTH - 9).join('\n         ')}`]
      : []),
    ...changes.flatMap((change) => describeChange(change, wide)),
    ...(reason
      ? [`  failed: ${wrapText(onOneLine(reason), LINE_WIDTH - 10).join('\n          ')}`]
      : []),
  ]);
  return `${[header, ...blocks].join('\n')}\n`;
}

function describeCause({ cause, sameAs }: ApplicationVersionView): string {
  if (cause === 'apply') return 'applied';
  return `${cause === 'failure' ? 'automatic rollback' : 'rollback'} to version ${sameAs}`;
}

function describeChange(change: MemberChange, wide: boolean): string[] {
  const { effect, fields } = change;
  const fieldsMax = wide ? Infinity : FIELDS_SHOWN;
  const lines = fields.slice(0, fieldsMax).flatMap((field) => describeField(field, wide));
  if (fields.length > fieldsMax) lines.push(`and ${fields.length - fieldsMax} more; see -o wide`);
  return [`  ${referenceTo(change)} ${effect}`, ...lines.map((line) => `    ${line}`)];
}

/** Without `wide`, the lines fit into `LINE_WIDTH` with their indentation. */
function describeField({ after, before, field }: MemberChange['fields'][number], wide: boolean) {
  const name = onOneLine(field);
  // Hidden and shortened values can look equal although they differ.
  if (before === after) return [`${name} changed`];
  const [from = '', to = ''] = [before, after].map((value) => {
    if (value === null) return '(none)';
    return field === 'sha256' && !wide ? value.slice(0, HASH_SHOWN) : onOneLine(value);
  });
  const line = `${name}: ${from} -> ${to}`;
  if (wide || line.length <= LINE_WIDTH - 4) return [line];
  const width = LINE_WIDTH - 9;
  const cut = (text: string) => (text.length > width ? `${text.slice(0, width - 1)}…` : text);
  return [`${name}:`, `     ${cut(from)}`, `  -> ${cut(to)}`];
}

function onOneLine(text: string): string {
  return printable(text === '' || text.includes('\n') ? JSON.stringify(text) : text);
}

/** Formats the output of `tendril describe` for an application. */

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
import { printable } from '../../../cli/shell.ts';
import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import { describeOrigin } from '../../../core/kinds/service/columns.ts';
import { describeCommit } from '../../../core/model/rollouts/commit.ts';
import type { EventView } from '../../../core/model/views/views.ts';
import type { ApplicationView } from '../core/view-schema.ts';

const SERVICE_COLUMNS: readonly KindColumn<ApplicationView['services'][number]>[] = [
  { head: 'NAME', value: ({ name }) => name },
  { head: 'STATE', value: ({ phase }) => ({ state: phase }) },
  { head: 'READY', value: ({ running, wanted }) => `${running}/${wanted}` },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

export function formatApplication(
  view: ApplicationView,
  volumes: readonly string[],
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
    list('Volumes', [...new Set(volumes)]),
    eventSection(events, new Set(subjects), context),
  ].join('');
}

function fieldsOf(view: ApplicationView, { nowMs, paint }: CellContext): Field[] {
  const { createdAtMs, failedUpdate: failed, phase, updatedAtMs, version } = view;
  const { author, commit } =
    view.versions.findLast(({ cause }) => cause !== 'settings' && cause !== 'restart') ?? {};
  const change = `changed ${formatAge(nowMs - updatedAtMs)} ago${author ? ` by ${author}` : ''}`;
  const origin = `the ${describeOrigin(view)}; change or delete the application there`;
  return [
    ['Name', view.name],
    ['State', paint[toneOf(phase)](phase)],
    ['Reason', printable(view.reason)],
    ['Labels', formatLabels(view.labels)],
    ['From', view.owner === 'parent' ? origin : ''],
    ['Version', version > 0 ? printable(`${version}, ${change}`) : 'unknown'],
    ['Commit', commit ? describeCommit(commit) : ''],
    [
      'Last update',
      failed ? printable(`version ${failed.generation} failed: ${failed.reason}`) : '',
    ],
    ['Created', `${formatTime(createdAtMs)}, ${formatAge(nowMs - createdAtMs)} ago`],
  ];
}

/** Formats the output of `tendril describe site`. */

import { eventSection } from '../../../cli/describe.ts';
import { formatAge, formatTime } from '../../../cli/output/age.ts';
import { type CellContext, gridOf, toColumn } from '../../../cli/output/columns.ts';
import {
  type Field,
  formatFields,
  formatSectionTable,
  section,
} from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import { describeCommit } from '../../../core/model/rollouts/commit.ts';
import type { ChildView, EventView } from '../../../core/model/views/views.ts';
import { linkSection } from '../../links/cli/link-fields.ts';
import { windowFields } from '../../maintenance/cli/window-fields.ts';
import type { SiteServiceView, SiteView } from '../core/schema.ts';

const NODE_COLUMNS: readonly KindColumn<SiteView['nodes'][number]>[] = [
  { head: 'NAME', value: ({ name }) => name },
  { head: 'STATE', value: ({ state }) => ({ state }) },
  { head: 'CONDITION', value: ({ condition }) => condition ?? '' },
];

const DECLARED_AT = {
  site: 'at the site',
  region: 'at its region',
  here: 'centrally',
  above: 'centrally',
} as const;

const SERVICE_COLUMNS: readonly KindColumn<SiteServiceView>[] = [
  { head: 'NAME', value: ({ name }) => name },
  { head: 'STATE', value: ({ state }) => ({ state }) },
  { head: 'READY', value: ({ ready, wanted }) => `${ready}/${wanted}` },
  { head: 'VERSION', value: ({ version }) => String(version ?? '') },
  { head: 'DECLARED', value: ({ declaredAt }) => DECLARED_AT[declaredAt] },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

const COMMIT_COLUMNS: readonly KindColumn<NonNullable<SiteView['commits']>[number]>[] = [
  { head: 'APPLICATION', value: ({ name }) => name },
  { head: 'COMMIT', value: ({ commit }) => ({ reason: describeCommit(commit) }) },
];

const TASK_COLUMNS: readonly KindColumn<SiteView['failedTasks'][number]>[] = [
  { head: 'NAME', value: ({ name }) => name },
  { head: 'RUN', value: ({ run }) => run },
  { head: 'AGE', value: ({ atMs }) => ({ sinceMs: atMs }) },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

type SiteInputs = NonNullable<SiteView['inputs']>;

const SECRET_COLUMNS: readonly KindColumn<SiteInputs['secrets'][number]>[] = [
  { head: 'NAME', value: ({ name }) => name },
  { head: 'FROM', value: ({ source }) => source },
  { head: 'FOR', value: ({ sites }) => sites },
];

const VALUE_COLUMNS: readonly KindColumn<SiteInputs['values'][number]>[] = [
  ...SECRET_COLUMNS.slice(0, 1),
  // Quote a value with line breaks, which would break the table.
  { head: 'VALUE', value: ({ value }) => (/\p{Cc}/u.test(value) ? JSON.stringify(value) : value) },
  ...SECRET_COLUMNS.slice(1),
];

const SKIPPED_COLUMNS: readonly KindColumn<{ name: string; reason: string }>[] = [
  { head: 'NAME', value: ({ name }) => name },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

const PIN_COLUMNS: readonly KindColumn<NonNullable<SiteView['pins']>[number]>[] = [
  { head: 'NAME', value: ({ kind, name }) => `${kind.toLowerCase()}/${name}` },
  { head: 'VERSION', value: ({ version }) => String(version) },
];

export function formatSite(
  site: SiteView,
  events: readonly EventView[],
  context: CellContext,
  /** The site as its own parent sees it. Null if that is unknown. */
  member: ChildView | null = null,
): string {
  const { counts, failedTasks, name, nodes, services, inputs, skippedServices } = site;
  const declared = <Row>(title: string, columns: readonly KindColumn<Row>[], rows: Row[] = []) =>
    rows.length > 0
      ? section(
          title,
          formatSectionTable(gridOf(columns.map(toColumn), rows, context), context.lineWidth),
        )
      : '';
  const list = <Row>(title: string, columns: readonly KindColumn<Row>[], rows: Row[], all = 0) => {
    const table = formatSectionTable(
      gridOf(columns.map(toColumn), rows, context),
      context.lineWidth,
    );
    const rest = all > rows.length ? `and ${all - rows.length} more\n` : '';
    return section(title + ageNote(site, context), rows.length > 0 ? table + rest : 'none\n');
  };
  const reported = [
    list('Nodes', NODE_COLUMNS, nodes, counts.nodes),
    list('Services', SERVICE_COLUMNS, services, counts.services),
    declared('Commits', COMMIT_COLUMNS, site.commits),
    failedTasks.length > 0 ? list('Failed tasks', TASK_COLUMNS, failedTasks) : '',
  ];
  return [
    formatFields(fieldsOf(site, context).filter(([, value]) => value !== '')),
    member ? linkSection(member) : '',
    declared('Values', VALUE_COLUMNS, inputs?.values),
    declared('Secrets', SECRET_COLUMNS, inputs?.secrets),
    formatExposure(site),
    declared('Pins', PIN_COLUMNS, site.pins),
    declared('Skipped services', SKIPPED_COLUMNS, skippedServices),
    ...(site.state === 'never-connected' ? [] : reported),
    eventSection(events, new Set([`site/${name}`, `cluster/${name}`, `child/${name}`]), context),
  ].join('');
}

export function formatExposure({ exposure }: SiteView): string {
  if (!exposure) return '';
  const list = (title: string, lines: readonly string[]) =>
    section(title, `${lines.join('\n') || 'none'}\n`);
  const secrets = exposure.secrets.map(({ level, name }) => name + ' of the parent'.repeat(level));
  if (!exposure.isComplete) secrets.push('(this list may be incomplete)');
  const listAny = (title: string, lines: readonly string[] = [], ...notes: string[]) =>
    lines.length > 0 ? list(title, [...lines, ...notes]) : '';
  return [
    list('Secrets that it has held', secrets),
    list('Revoked join tokens', exposure.revokedTokens),
    listAny(
      'Disarmed enrolment tokens',
      exposure.disarmedTokens,
      'A serial number no longer approves their boxes. See them with tendril get enrolments,',
      'and let each join with: tendril node approve MACHINE --name SITE',
    ),
    listAny('Joined with the same tokens, and still members', exposure.joinedAlike),
    listAny('Joined through it, and cut off with it', exposure.membersBelow),
    listAny(
      'Hosts whose keys it has held',
      exposure.hosts,
      'Certificates with tls: auto are revoked, and ordered again with new keys.',
    ),
  ].join('');
}

function fieldsOf(site: SiteView, context: CellContext): Field[] {
  const { health, spec, state } = site;
  const painted = (word: string) => context.paint[toneOf(word)](word);
  return [
    ['Name', site.name],
    ['State', state === 'online' ? `${painted(state)}, ${painted(health)}` : painted(state)],
    ['Reason', site.reason],
    ['Last contact', describeContact(site, context)],
    ['Version', site.software],
    ['Pair', describePair(site, context)],
    ['Declared', site.isDeclared ? '' : 'no; apply a Site to give it labels and values'],
    ['Labels', formatLabels(site.labels)],
    ['Pending labels', site.pendingLabels?.join(',') ?? ''],
    ['Time zone', spec.timeZone ?? ''],
    ...windowFields(spec, context.nowMs),
    [
      'Serial number',
      spec.enrol
        ? `${spec.enrol.serial}, ${site.isSerialUsed ? 'already used' : `until ${spec.enrol.until}`}`
        : '',
    ],
    ['Position', spec.position ? `${spec.position.latitude}, ${spec.position.longitude}` : ''],
  ];
}

function describePair(site: SiteView, context: CellContext): string {
  if (!site.pair) return '';
  const { active, sinceMs, standby, state, takeover } = site.pair;
  const boxes = `${active} is active${standby === null ? '' : `, ${standby} is the standby`}`;
  return `${state} since ${formatTime(sinceMs)}; ${boxes}; takeover: ${takeover}${ageNote(site, context)}`;
}

function describeContact({ lastContactMs, offlineSinceMs }: SiteView, { nowMs }: CellContext) {
  if (lastContactMs === null) return '';
  const ago = `${formatAge(nowMs - lastContactMs)} ago`;
  return offlineSinceMs !== null && offlineSinceMs > lastContactMs
    ? `between ${ago} and ${formatAge(nowMs - offlineSinceMs)} ago`
    : `${formatTime(lastContactMs)}, ${ago}`;
}

function ageNote({ lastContactMs, state }: SiteView, { nowMs }: CellContext): string {
  if (state !== 'offline' || lastContactMs === null) return '';
  return ` (as of ${formatAge(nowMs - lastContactMs)} ago)`;
}

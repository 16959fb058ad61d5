/** Who changed what, newest first. */
import './access.css';
import { formatTime } from '../../../../src/cli/output/age.ts';
import { describeChange, describeSender } from '../../../../src/cli/texts/audit.ts';
import type { AuditRecord } from '../../../../src/core/model/views/audit.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Page } from '../../components/page.tsx';
import { Empty, ErrorNotice, Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { chosenNamespace } from '../../state/namespace.ts';
import { query, setQuery } from '../../state/router.ts';

const RECORDS = 50;
const DAY_MS = 86_400_000;

/** The address of the page has these by name, so a filtered trail can be reloaded and shared. */
const FILTERS = [
  { name: 'from', label: 'From', type: 'date' },
  { name: 'to', label: 'To', type: 'date' },
  { name: 'user', label: 'User or token', placeholder: 'alice' },
  { name: 'action', label: 'Action', placeholder: 'change' },
  { name: 'subject', label: 'Kind or resource', placeholder: 'site or site/ulm' },
] as const;

const COLUMNS: readonly TableColumn<AuditRecord>[] = [
  {
    title: 'Time (UTC)',
    width: '11rem',
    value: ({ atMs }) => atMs,
    cell: ({ atMs }) => (
      <span class="audit-time">{formatTime(atMs).slice(0, -1).replace('T', ' ')}</span>
    ),
  },
  { title: 'Action', wraps: true, value: ({ action, subject }) => `${action} ${subject}` },
  { title: 'Who', wraps: true, value: ({ sender }) => describeSender(sender) },
  {
    title: 'Changes',
    wraps: true,
    value: (record) => listChanges(record).join(' '),
    cell: (record) => listChanges(record).map((change) => <div key={change}>{change}</div>),
    isOptional: true,
  },
];

function listChanges({ changes, unlisted }: AuditRecord): string[] {
  return [...changes.map(describeChange), ...(unlisted > 0 ? [`and ${unlisted} more fields`] : [])];
}

function pathOf(filters: URLSearchParams): string {
  const startOf = (day: string) => Date.parse(filters.get(day) ?? '');
  const all = {
    limit: RECORDS,
    namespace: chosenNamespace.value,
    sinceMs: Math.max(0, startOf('from')),
    untilMs: Math.max(1, startOf('to') + DAY_MS),
    ...Object.fromEntries(
      ['user', 'action', 'subject', 'before'].map((one) => [one, filters.get(one)]),
    ),
  };
  const given = Object.entries(all).flatMap(([name, value]) => (value ? [[name, `${value}`]] : []));
  return `/v1/audit?${new URLSearchParams(given)}`;
}

function Filters() {
  const change = (name: string, value: string): void => {
    setQuery('before', []);
    setQuery(name, [value.trim()]);
  };
  return (
    <div class="audit-filters">
      {FILTERS.map(({ label, name, ...input }) => (
        <label key={name}>
          {label}
          <input
            {...input}
            autocapitalize="none"
            defaultValue={query.value.get(name) ?? ''}
            onChange={({ currentTarget }) => change(name, currentTarget.value)}
          />
        </label>
      ))}
    </div>
  );
}

export function AuditTrailPage() {
  const { error, value } = usePolling<{ items: AuditRecord[] }>(pathOf(query.value));
  const oldest = value?.items.length === RECORDS ? value.items[0] : undefined;
  return (
    <Page title="Audit trail">
      <Filters />
      <ErrorNotice error={error} />
      {!value && !error && <Loading />}
      {value && (
        <Table
          label="records"
          rows={value.items.toReversed()}
          columns={COLUMNS}
          keyOf={({ number }) => number}
          isPaged
          toolbar={false}
          empty={<Empty title="No matching records">A filter has to match a whole name.</Empty>}
        />
      )}
      <div class="actions">
        {query.value.has('before') && (
          <button type="button" onClick={() => setQuery('before', [])}>
            Newest records
          </button>
        )}
        {oldest && (
          <button type="button" onClick={() => setQuery('before', [`${oldest.number}`])}>
            Older records
          </button>
        )}
      </div>
    </Page>
  );
}

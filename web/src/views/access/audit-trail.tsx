/** Who changed what, newest first. */
import { formatTime } from '../../../../src/cli/output/age.ts';
import { describeChange, describeSender } from '../../../../src/cli/texts/audit.ts';
import type { AuditRecord } from '../../../../src/core/model/views/audit.ts';
import { Page } from '../../components/page.tsx';
import { PolledTable } from '../../components/polled-table.tsx';
import { Empty } from '../../components/states.tsx';
import type { TableColumn } from '../../components/table.tsx';
import { chosenNamespace } from '../../state/namespace.ts';

const RECORDS = 200;

const COLUMNS: readonly TableColumn<AuditRecord>[] = [
  { title: 'Time', value: ({ atMs }) => formatTime(atMs) },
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

export function AuditTrailPage() {
  const namespace = chosenNamespace.value && `&namespace=${chosenNamespace.value}`;
  return (
    <Page title="Audit trail">
      <PolledTable
        label="records"
        path={`/v1/audit?limit=${RECORDS}${namespace}`}
        select={(records) => records.toReversed()}
        columns={COLUMNS}
        keyOf={({ number }) => number}
        isPaged
        empty={<Empty title="Nothing has been changed yet" />}
      />
      <p class="muted">
        This page shows up to {RECORDS} records. For older ones, run <code>tendril audit list</code>
        .
      </p>
    </Page>
  );
}

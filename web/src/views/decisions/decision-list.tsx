/** The newest decision records, and the check of their hashes. */
import { CAUSES, policyOf } from '../../../../src/cli/texts/decisions.ts';
import { scopeOfInstance } from '../../../../src/core/access/scopes.ts';
import type { ChainVerdict, DecisionRecord } from '../../../../src/core/model/views/decisions.ts';
import { DialogButton } from '../../actions/action-dialog.tsx';
import { Command } from '../../actions/command.tsx';
import { usePolling } from '../../api/use-polling.ts';
import { ageColumn, linkColumn } from '../../components/columns.tsx';
import { Dialog } from '../../components/dialog.tsx';
import { Page } from '../../components/page.tsx';
import { Empty, ErrorNotice, Loading, Notice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { isChosen } from '../../state/namespace.ts';
import { href } from '../../state/router.ts';

const DECISIONS_SHOWN = 200;
/** Polled rarely, because the orchestrator hashes all records for each check. */
const VERIFY_MS = 60_000;

const COLUMNS: readonly TableColumn<DecisionRecord>[] = [
  linkColumn(
    'Decision',
    ({ number, instance }) => `${number}: ${instance}`,
    ({ number }) => href('decisions', String(number)),
  ),
  { title: 'Choice', value: ({ choice }) => choice },
  {
    title: 'Cause',
    width: '32%',
    wraps: true,
    isOptional: true,
    value: ({ cause }) => CAUSES[cause],
  },
  { title: 'Policy', width: '7rem', isOptional: true, value: ({ seen }) => policyOf(seen) },
  { title: 'Decided by', isOptional: true, value: ({ leader }) => leader },
  ageColumn(({ atMs }) => atMs),
];

export function DecisionList() {
  const path = `/v1/decisions?limit=${DECISIONS_SHOWN}`;
  const { value, error } = usePolling<{ items: DecisionRecord[] }>(path);
  const verify = (
    <DialogButton label="Verify">
      {(close) => (
        <Dialog title="Verify the records" onClose={close}>
          <Verdict />
          <Command words={['decisions', 'verify']} />
        </Dialog>
      )}
    </DialogButton>
  );
  return (
    <Page title="Decisions" actions={verify}>
      <ErrorNotice error={error} />
      <Table
        label="decisions"
        rows={
          value?.items.filter(({ instance }) => isChosen(scopeOfInstance(instance))).reverse() ?? []
        }
        columns={COLUMNS}
        keyOf={({ number }) => number}
        empty={
          value ? <Empty title="No decisions">Each placement leaves a record.</Empty> : <Loading />
        }
      />
      {value?.items.length === DECISIONS_SHOWN && (
        <p class="muted">
          These are the newest records. <code>tendril decisions list</code> also shows older ones.
        </p>
      )}
    </Page>
  );
}

function Verdict() {
  const { value, error } = usePolling<ChainVerdict>('/v1/decisions/verify', VERIFY_MS);
  if (value === null) return error ? <ErrorNotice error={error} /> : <Loading />;
  const { problem, records, tip } = value;
  if (problem) return <Notice health="bad" title={`Decision ${problem.number} ${problem.what}`} />;
  return (
    <Notice health="good" title={`Verified: ${records} ${records === 1 ? 'record' : 'records'}`}>
      Newest hash: <code>{tip.hash}</code>
    </Notice>
  );
}

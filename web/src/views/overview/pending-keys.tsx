/** The members that have not caught up with the last rotation of the CA. */
import type { AuthorityView } from '../../../../src/services/authority/core/schema.ts';
import { ActionDialog, DialogButton } from '../../actions/action-dialog.tsx';
import { approveMember } from '../../actions/actions.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Section } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { may } from '../../state/user.ts';

const COLUMNS: readonly TableColumn<AuthorityView['pending'][number]>[] = [
  { title: 'Name', value: ({ name }) => name },
  { title: 'State', value: ({ state }) => state },
  {
    title: 'Action',
    width: '7.5rem',
    value: ({ state }) => state,
    cell: ({ name, state }) =>
      state === 'needs approval' &&
      may('system.write') && (
        <DialogButton label="Approve">
          {(close) => (
            <ActionDialog
              verb="Approve"
              subject={name}
              action={approveMember(name)}
              onClose={close}
            >
              <p>This machine still trusts the old CA, so a thief may have taken it over.</p>
            </ActionDialog>
          )}
        </DialogButton>
      ),
  },
];

export function PendingKeys() {
  const { value } = usePolling<AuthorityView>(may('nodes.read') ? '/v1/authority' : null);
  if (!value?.pending.length) return null;
  return (
    <Section title="Waiting for a new key">
      <Table
        label="members"
        rows={value.pending}
        columns={COLUMNS}
        keyOf={({ name }) => name}
        isPaged
      />
    </Section>
  );
}

/** The machines that have enrolled, each with a button that approves it as a site. */
import { isName } from '../../../../src/core/base/ids.ts';
import type {
  WaitingListView,
  WaitingMachine,
} from '../../../../src/services/enrolment/core/schema.ts';
import { ActionDialog, type Closable, DialogButton } from '../../actions/action-dialog.tsx';
import { approveSite } from '../../actions/actions.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Section } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { NameProblem, TextField } from '../../components/text-field.tsx';
import { useDraft } from '../../state/draft.ts';
import { user } from '../../state/user.ts';

const COLUMNS: readonly TableColumn<WaitingMachine>[] = [
  { title: 'Serial number', value: ({ serial }) => serial ?? '' },
  { title: 'MAC addresses', isOptional: true, value: ({ macAddresses }) => macAddresses.join(' ') },
  { title: 'Address', value: ({ address }) => address },
  { title: 'Reason', wraps: true, value: ({ reason }) => reason },
  {
    title: 'Action',
    width: '7.5rem',
    value: ({ id }) => id,
    cell: (machine) => (
      <DialogButton label="Approve">
        {(close) => <ApproveDialog machine={machine} onClose={close} />}
      </DialogButton>
    ),
  },
];

export function WaitingMachines() {
  const isAllowed = user.value?.grants.some(
    ({ namespaces, permissions }) => namespaces === null && permissions.includes('nodes.write'),
  );
  const { value } = usePolling<WaitingListView>(isAllowed ? '/v1/enrolments' : null);
  if (!value?.items.length) return null;
  return (
    <Section title="Waiting for approval">
      <Table label="machines" rows={value.items} columns={COLUMNS} keyOf={({ id }) => id} isPaged />
    </Section>
  );
}

function ApproveDialog({ machine, onClose }: Closable & { readonly machine: WaitingMachine }) {
  const [text, forget] = useDraft(`approve ${machine.id}`, machine.member ?? '');
  const name = text.value.trim();
  const action = isName(name) ? approveSite(machine.id, name) : null;
  return (
    <ActionDialog
      verb="Approve"
      subject={machine.serial ?? machine.hostname}
      action={action}
      onDone={forget}
      onClose={onClose}
    >
      <p>
        The machine at {machine.address} gets this site's services and secrets. Any machine can
        report this serial number.
      </p>
      <TextField label="Name of the site" text={text} autofocus />
      <NameProblem name={name} />
    </ActionDialog>
  );
}

/** The users of this orchestrator, with their roles. */
import { describeBinding } from '../../../../src/core/access/describe-binding.ts';
import type { BindingDeclaration } from '../../../../src/core/kinds/role-binding/grants.ts';
import type { UserView } from '../../../../src/core/kinds/user/schema.ts';
import { ActionButton, DialogButton } from '../../actions/action-dialog.tsx';
import { ageColumn } from '../../components/columns.tsx';
import { Dialog } from '../../components/dialog.tsx';
import { Page } from '../../components/page.tsx';
import { PolledTable } from '../../components/polled-table.tsx';
import { Empty } from '../../components/states.tsx';
import type { TableColumn } from '../../components/table.tsx';
import { may } from '../../state/user.ts';
import { CreateUserForm } from './create-user.tsx';
import { GrantDialog, RevokeDialog, useBindings } from './roles.tsx';
import { Consequences } from './token-list.tsx';

function listColumns(bindings: readonly BindingDeclaration[] | undefined): TableColumn<UserView>[] {
  const isManager = may('users.write');
  const rolesOf = ({ name: user, roles }: UserView) =>
    bindings && isManager
      ? bindings
          .filter(({ spec }) => spec.users.includes(user))
          .map(({ name, spec }) => (
            <div key={name} class="user-role">
              {describeBinding(spec)}
              <DialogButton label="Revoke">
                {(close) => <RevokeDialog user={user} name={name} onClose={close} />}
              </DialogButton>
            </div>
          ))
      : roles.join('; ');
  return [
    { title: 'User', value: ({ name }) => name },
    { title: 'Roles', wraps: true, value: ({ roles }) => roles.join('; '), cell: rolesOf },
    { title: 'Tokens', width: '6rem', value: ({ tokens }) => tokens, isOptional: true },
    { ...ageColumn(({ createdAtMs }) => createdAtMs), isOptional: true },
    ...(isManager ? [{ title: 'Actions', value: () => '', cell: userButtons }] : []),
  ];
}

function userButtons({ name }: UserView) {
  const path = `/v1/users/${encodeURIComponent(name)}`;
  const action = { command: ['user', 'delete', name], method: 'DELETE', path } as const;
  return (
    <div class="user-buttons">
      <DialogButton label="Grant a role">
        {(close) => <GrantDialog user={name} onClose={close} />}
      </DialogButton>
      <ActionButton verb="Delete" subject={name} action={action} isDestructive>
        <p>The roles and tokens of {name} end at once. Their services keep running.</p>
        <Consequences path={path} />
      </ActionButton>
    </div>
  );
}

export function UserList() {
  const { bindings } = useBindings();
  const create = may('users.write') && (
    <DialogButton label="Create a user" isPrimary>
      {(close) => (
        <Dialog title="Create a user" onClose={close}>
          <CreateUserForm onClose={close} />
        </Dialog>
      )}
    </DialogButton>
  );
  return (
    <Page title="Users" actions={create}>
      <PolledTable
        label="users"
        path="/v1/users"
        columns={listColumns(bindings)}
        keyOf={({ name }) => name}
        empty={<Empty title="No users">Give each person their own roles and token.</Empty>}
      />
    </Page>
  );
}

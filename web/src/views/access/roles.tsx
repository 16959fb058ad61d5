/** Grants a role to a user, and revokes one. */
import { type Signal, useSignal } from '@preact/signals';
import { describeBinding } from '../../../../src/core/access/describe-binding.ts';
import {
  type BindingDeclaration,
  bindingForGrant,
  bindingWithout,
  type RoleInScope,
} from '../../../../src/core/kinds/role-binding/grants.ts';
import { ActionDialog, type Closable } from '../../actions/action-dialog.tsx';
import type { Action } from '../../actions/actions.ts';
import { usePolling } from '../../api/use-polling.ts';
import { ErrorNotice } from '../../components/states.tsx';
import { sites } from '../../state/places.ts';
import { user as signedIn } from '../../state/user.ts';

export const BINDINGS_PATH = '/v1/rolebindings';
export const FIRST_ROLE: RoleInScope = { role: 'viewer', namespaces: [], clusters: [] };

export function useBindings() {
  const { error, value } = usePolling<{ items: BindingDeclaration[] }>(BINDINGS_PATH);
  return { error, bindings: value?.items };
}

function useNames(path: string): string[] {
  return usePolling<{ items: { name: string }[] }>(path).value?.items.map(({ name }) => name) ?? [];
}

export function manifestOf(kind: string, { spec, ...metadata }: { name: string; spec: object }) {
  return { apiVersion: 'tendril/v1', kind, metadata, spec };
}

/** The words after `tendril`. */
export function userCommand(verb: string, user: string, wanted: RoleInScope): string[] {
  const namespaces = wanted.namespaces.flatMap((name) => ['--namespace', name]);
  const paths = wanted.clusters.flatMap((path) => ['--in-site', path]);
  return ['user', verb, user, '--role', wanted.role, ...namespaces, ...paths];
}

/** Stores the binding, or deletes it if it is null. */
function storeBinding(name: string, binding: BindingDeclaration | null, command: string[]): Action {
  const path = `${BINDINGS_PATH}/${encodeURIComponent(name)}`;
  if (binding === null) return { command, path, method: 'DELETE' };
  return { command, path, method: 'PUT', body: manifestOf('RoleBinding', binding) };
}

export function RoleFields({ wanted }: { readonly wanted: Signal<RoleInScope> }) {
  const { role, namespaces, clusters } = wanted.value;
  // A role can also be limited to a region, which is a part of the path of its sites.
  const places = sites.value.flatMap(({ name }) =>
    name.split('/').map((_, at, path) => path.slice(0, at + 1).join('/')),
  );
  const choice = (
    label: string,
    names: string[],
    value: string,
    all: string | null,
    fieldsOf: (name: string) => Partial<RoleInScope>,
  ) => (
    <label>
      {label}
      <select
        value={value}
        onChange={({ currentTarget }) => {
          wanted.value = { ...wanted.value, ...fieldsOf(currentTarget.value) };
        }}
      >
        {all && <option value="">{all}</option>}
        {[...new Set([...names, value])].map((name) => name && <option key={name}>{name}</option>)}
      </select>
    </label>
  );
  return (
    <>
      {choice('Role', useNames('/v1/roles'), role, null, (name) => ({ role: name }))}
      {choice(
        'In namespace',
        useNames('/v1/namespaces'),
        namespaces[0] ?? '',
        'All namespaces',
        (name) => ({ namespaces: name ? [name] : [] }),
      )}
      {choice('At site', places, clusters[0] ?? '', 'Here and at all sites', (name) => ({
        clusters: name ? [name] : [],
      }))}
    </>
  );
}

interface UserDialogProps extends Closable {
  readonly user: string;
}

export function GrantDialog({ user, onClose }: UserDialogProps) {
  const wanted = useSignal(FIRST_ROLE);
  const { bindings, error } = useBindings();
  const binding = bindings && bindingForGrant(bindings, user, wanted.value);
  const command = userCommand('grant', user, wanted.value);
  const action = binding ? storeBinding(binding.name, binding, command) : null;
  return (
    <ActionDialog verb="Grant" subject={`a role to ${user}`} action={action} onClose={onClose}>
      <RoleFields wanted={wanted} />
      <p>
        {user} {binding === null ? 'is already' : 'will be'} {describeBinding(wanted.value)}.
      </p>
      <ErrorNotice error={error} />
    </ActionDialog>
  );
}

export function RevokeDialog({ user, name, onClose }: UserDialogProps & { readonly name: string }) {
  // The binding is read again, because it may have gained other users since the page has read it.
  const { bindings, error } = useBindings();
  const binding = bindings?.find((one) => one.name === name);
  const action = binding
    ? storeBinding(name, bindingWithout(binding, user), userCommand('revoke', user, binding.spec))
    : null;
  const who = user === signedIn.value?.user ? 'You' : user;
  return (
    <ActionDialog
      verb="Revoke"
      subject={`a role of ${user}`}
      action={action}
      onClose={onClose}
      isDestructive
    >
      {binding && (
        <p>
          {who} will no longer be {describeBinding(binding.spec)}.
        </p>
      )}
      <ErrorNotice error={error} />
    </ActionDialog>
  );
}

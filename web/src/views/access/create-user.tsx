/** Creates a user with a role, and then a token for that user. */
import { useSignal } from '@preact/signals';
import { useState } from 'preact/hooks';
import type { ApplyResponse } from '../../../../src/api/schemas.ts';
import { describeBinding } from '../../../../src/core/access/describe-binding.ts';
import { isName, NAME_HINT } from '../../../../src/core/base/ids.ts';
import { bindingForGrant } from '../../../../src/core/kinds/role-binding/grants.ts';
import type { UserView } from '../../../../src/core/kinds/user/schema.ts';
import type { Closable } from '../../actions/action-dialog.tsx';
import { Command } from '../../actions/command.tsx';
import { useAttempt } from '../../actions/use-attempt.ts';
import { request } from '../../api/client.ts';
import { RequestError } from '../../api/error.ts';
import { usePolling } from '../../api/use-polling.ts';
import { ErrorNotice } from '../../components/states.tsx';
import { useDraft } from '../../state/draft.ts';
import { type NewToken, TokenOnce } from './create-token.tsx';
import { FIRST_ROLE, manifestOf, RoleFields, useBindings, userCommand } from './roles.tsx';

export function CreateUserForm({ onClose }: Closable) {
  const [text, forget] = useDraft('new user', '');
  const wanted = useSignal(FIRST_ROLE);
  const users = usePolling<{ items: UserView[] }>('/v1/users').value?.items;
  const { bindings } = useBindings();
  const [created, setCreated] = useState<NewToken | null>(null);
  const { attempt, clearError, error, isBusy } = useAttempt();
  const name = text.value.trim();
  if (created)
    return (
      <>
        <p>
          {name} is now {describeBinding(wanted.value)}, and signs in with this token.
        </p>
        <TokenOnce created={created} onClose={onClose} />
      </>
    );
  const isTaken = users?.some((one) => one.name === name) && !isBusy;
  const binding =
    users && bindings && isName(name) && !isTaken && bindingForGrant(bindings, name, wanted.value);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (!binding) return;
    const resources = [manifestOf('User', { name, spec: {} }), manifestOf('RoleBinding', binding)];
    void attempt(async () => {
      const { items } = await request<ApplyResponse>('/v1/apply', { body: { resources } });
      for (const { error } of items) if (error) throw new RequestError(error);
      forget();
      setCreated(await request<NewToken>('/v1/tokens', { body: { user: name } }));
    });
  };
  return (
    <form onSubmit={submit} onInput={clearError} aria-busy={isBusy}>
      <label>
        Name
        <input
          autofocus
          autocapitalize="none"
          placeholder="for example, alice"
          value={text.value}
          onInput={({ currentTarget }) => {
            text.value = currentTarget.value;
          }}
        />
      </label>
      {name !== '' && !isName(name) && <p role="alert">A name has {NAME_HINT}.</p>}
      {isTaken && (
        <p role="alert">{name} already exists. Grant a role or create a token instead.</p>
      )}
      <RoleFields wanted={wanted} />
      <ErrorNotice error={error} />
      <div class="dialog-foot">
        {binding && <Command words={userCommand('create', name, wanted.value)} />}
        <button type="submit" class="primary" disabled={!binding}>
          Create
        </button>
      </div>
    </form>
  );
}

/** Creates a token for a person or a script, and shows it once. */
import './access.css';
import { useSignal } from '@preact/signals';
import { useState } from 'preact/hooks';
import { formatTime } from '../../../../src/cli/output/age.ts';
import type { UserView } from '../../../../src/core/kinds/user/schema.ts';
import { type Closable, DialogButton } from '../../actions/action-dialog.tsx';
import { Command } from '../../actions/command.tsx';
import { useAttempt } from '../../actions/use-attempt.ts';
import { request } from '../../api/client.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Dialog } from '../../components/dialog.tsx';
import { ErrorNotice, Notice } from '../../components/states.tsx';
import { may, user } from '../../state/user.ts';

export interface NewToken {
  readonly id: string;
  readonly token: string;
  readonly expiresAtMs: number | null;
}

export function CreateTokenButton() {
  if (!may('users.write') && user.value?.user === undefined) return null;
  return (
    <DialogButton label="Create a token" isPrimary>
      {(close) => (
        <Dialog title="Create a token" onClose={close}>
          <TokenForm onClose={close} />
        </Dialog>
      )}
    </DialogButton>
  );
}

/** The holders for which the user may ask, each as `user NAME` or `role NAME`. */
function useHolders(): string[] {
  const isManager = may('users.write');
  const path = isManager && may('users.read') ? '/v1/users' : null;
  const others = usePolling<{ items: UserView[] }>(path).value?.items.map(({ name }) => name) ?? [];
  const users = new Set([user.value?.user ?? [], others].flat());
  const roles = isManager ? ['role viewer', 'role admin'] : [];
  return [...[...users].map((name) => `user ${name}`), ...roles];
}

function TokenForm({ onClose }: Closable) {
  const holders = useHolders();
  const own = user.value?.user;
  const typed = useSignal({ holder: own ? `user ${own}` : '', ttl: '' });
  const [created, setCreated] = useState<NewToken | null>(null);
  const { attempt, clearError, error, isBusy } = useAttempt();
  if (created) return <TokenOnce created={created} onClose={onClose} />;
  const [field = '', name = ''] = typed.value.holder.split(' ');
  const ttl = typed.value.ttl.trim() || undefined;
  const submit = (event: Event): void => {
    event.preventDefault();
    const body = { [field]: name, ttl };
    void attempt(async () => setCreated(await request<NewToken>('/v1/tokens', { body })));
  };
  return (
    <form onSubmit={submit} onInput={clearError} aria-busy={isBusy}>
      <label>
        For
        <select
          required
          value={typed.value.holder}
          onChange={({ currentTarget }) => {
            typed.value = { ...typed.value, holder: currentTarget.value };
          }}
        >
          <option value="">Choose…</option>
          {holders.map((holder) => (
            <option key={holder}>{holder}</option>
          ))}
        </select>
      </label>
      <label>
        Valid for (optional)
        <input
          placeholder="for example, 12h or 30d"
          autocapitalize="none"
          value={typed.value.ttl}
          onInput={({ currentTarget }) => {
            typed.value = { ...typed.value, ttl: currentTarget.value };
          }}
        />
      </label>
      <ErrorNotice error={error} />
      <div class="dialog-foot">
        {name && (
          <Command
            words={['token', 'create', `--${field}`, name, ...(ttl ? ['--ttl', ttl] : [])]}
          />
        )}
        <button type="submit" class="primary">
          Create
        </button>
      </div>
    </form>
  );
}

export function TokenOnce({ created, onClose }: Closable & { readonly created: NewToken }) {
  const { expiresAtMs, id, token } = created;
  const [isCopied, setCopied] = useState(false);
  // Ignore clipboard errors, because the user can still click on the token to select all of it.
  const copy = () =>
    navigator.clipboard.writeText(token).then(
      () => setCopied(true),
      () => undefined,
    );
  return (
    <>
      <div role="status">
        <Notice health="warning" title="Copy the token now. It cannot be shown again.">
          Token {id}{' '}
          {expiresAtMs === null ? 'never expires' : `expires at ${formatTime(expiresAtMs)}`}.
        </Notice>
      </div>
      <pre class="new-token">{token}</pre>
      <div class="dialog-foot">
        <button type="button" onClick={onClose}>
          Done
        </button>
        <button type="button" class="primary" onClick={copy}>
          {isCopied ? 'Copied' : 'Copy'}
        </button>
      </div>
    </>
  );
}

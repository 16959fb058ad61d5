/** Rolls a service or an application back to one of its releases. */

import { useState } from 'preact/hooks';
import { versionState } from '../../../src/cli/texts/services.ts';
import type { HistoryRow } from '../../../src/core/model/views/history-row.ts';
import type { Closable } from './action-dialog.tsx';
import { ActionDialog, DialogButton } from './action-dialog.tsx';
import type { Action } from './actions.ts';

interface RollbackProps {
  readonly name: string;
  /** Oldest first. */
  readonly history: readonly (HistoryRow & { readonly version: number })[];
  readonly actionFor: (name: string, to: number) => Action;
}

/** Shows nothing while there is no other release. */
export function RollbackButton(props: RollbackProps) {
  const { history } = props;
  const current = history.at(-1)?.version;
  const others = history.filter(
    ({ version }, at) =>
      version !== current && history.findIndex((one) => one.version === version) === at,
  );
  if (others.length === 0) return null;
  return (
    <DialogButton label="Roll back">
      {(close) => <RollbackDialog {...props} history={others.toReversed()} onClose={close} />}
    </DialogButton>
  );
}

function RollbackDialog({ name, history, actionFor, onClose }: RollbackProps & Closable) {
  // After a rollback nothing is selected, so that repeating it takes a choice.
  const [to, setTo] = useState(history.find((one) => one.isRollbackTarget)?.version ?? 0);
  return (
    <ActionDialog
      verb="Roll back"
      subject={name}
      action={to ? actionFor(name, to) : null}
      onClose={onClose}
    >
      <label>
        Version
        <select autofocus value={to} onChange={(event) => setTo(Number(event.currentTarget.value))}>
          {to === 0 && <option value={0}>Choose a version</option>}
          {history.map((one) => (
            <option key={one.version} value={one.version}>
              {one.version}, {versionState(one).text}:{' '}
              {one.commit?.subject ?? new Date(one.createdAtMs).toLocaleString()}
            </option>
          ))}
        </select>
      </label>
      <p class="muted">It runs with today's values and secrets. Data is not rolled back.</p>
    </ActionDialog>
  );
}

/** Rolls a service or an application back to one of its releases. */

import { useState } from 'preact/hooks';
import { versionState } from '../../../src/cli/texts/services.ts';
import type { HistoryRow } from '../../../src/core/model/views/history-row.ts';
import type { Closable } from './action-dialog.tsx';
import { ActionDialog, DialogButton } from './action-dialog.tsx';
import type { Action } from './actions.ts';
import { reportOutcome } from './outcome.tsx';

/** Oldest first. */
export type NumberedHistory = readonly (HistoryRow & { readonly version: number })[];

interface RollbackProps {
  readonly name: string;
  readonly history: NumberedHistory;
  readonly actionFor: (name: string, to: number) => Action;
}

/** Shows nothing while there is no other release. */
export function RollbackButton(props: RollbackProps) {
  const current = props.history.at(-1)?.version;
  const others = props.history.filter(({ version }) => version !== current);
  if (others.length === 0) return null;
  return (
    <DialogButton label="Roll back">
      {(close) => <RollbackDialog {...props} history={others} onClose={close} />}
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
      onDone={reportOutcome(
        `${name} is rolling back to version ${to}.`,
        `${name} is already on version ${to}.`,
      )}
      onClose={onClose}
    >
      <VersionSelect history={history} value={to} onChange={setTo} />
      <p class="muted">It runs with today's values and secrets. Data is not rolled back.</p>
    </ActionDialog>
  );
}

interface VersionSelectProps {
  readonly history: NumberedHistory;
  /** 0 until a version is chosen. */
  readonly value: number;
  readonly onChange: (version: number) => void;
}

export function VersionSelect({ history, value, onChange }: VersionSelectProps) {
  const releases = history.filter(
    ({ version }, at) => history.findIndex((one) => one.version === version) === at,
  );
  return (
    <label>
      Version
      <select
        autofocus
        value={value}
        onChange={(event) => onChange(Number(event.currentTarget.value))}
      >
        {value === 0 && <option value={0}>Choose a version</option>}
        {releases.toReversed().map((one) => (
          <option key={one.version} value={one.version}>
            {one.version}, {versionState(one).text}:{' '}
            {one.commit?.subject ?? new Date(one.createdAtMs).toLocaleString()}
          </option>
        ))}
      </select>
    </label>
  );
}

/**
 * A confirmation dialog for an action, which also shows the equivalent command. A refusal is shown
 * in the dialog.
 */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { request } from '../api/client.ts';
import { Dialog } from '../components/dialog.tsx';
import { ErrorNotice } from '../components/states.tsx';
import { clusterPath } from '../state/router.ts';
import type { Action } from './actions.ts';
import { Command } from './command.tsx';
import { useAttempt } from './use-attempt.ts';

export interface Closable {
  readonly onClose: () => void;
}

interface DialogButtonProps {
  readonly label: string;
  readonly isPrimary?: boolean;
  /** Renders the dialog, which starts with fresh state each time it opens. */
  readonly children: (close: () => void) => ComponentChildren;
}

export function DialogButton({ label, isPrimary, children }: DialogButtonProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        class={isPrimary ? 'primary' : undefined}
        aria-haspopup="dialog"
        onClick={() => setOpen(true)}
      >
        {label}
      </button>
      {isOpen && children(() => setOpen(false))}
    </>
  );
}

interface ActionDialogProps extends Closable {
  /** Shown on the button and in the title. */
  readonly verb: string;
  readonly subject: string;
  /** Null while the fields are incomplete. */
  readonly action: Action | null;
  readonly isDestructive?: boolean;
  /** Runs after the request has succeeded. If it rejects, the dialog shows the error. */
  readonly onDone?: (response: unknown) => unknown;
  /** What the action does, and its fields. */
  readonly children: ComponentChildren;
}

export function ActionDialog(props: ActionDialogProps) {
  const { verb, subject, action, isDestructive, onClose, children } = props;
  const { attempt, clearError, error, isBusy } = useAttempt();
  const clusters = action?.below?.length
    ? [...clusterPath.value, ...action.below]
    : clusterPath.value;
  const submit = (event: Event): void => {
    event.preventDefault();
    if (action === null) return;
    void attempt(async () => {
      const { body, method = 'POST', path } = action;
      const response = await request(path, { method, body, clusters });
      await props.onDone?.(response);
      onClose();
    });
  };
  return (
    <Dialog title={`${verb} ${subject}`} onClose={onClose}>
      <form onSubmit={submit} onInput={clearError} aria-busy={isBusy}>
        {children}
        <ErrorNotice error={error} />
        <div class="dialog-foot">
          {action && <Command words={action.command} at={clusters} />}
          <button
            type="submit"
            class={isDestructive ? 'danger' : 'primary'}
            disabled={action === null}
            autofocus
          >
            {verb}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** A button that opens the confirmation dialog for an action without input fields. */
export function ActionButton(props: Omit<ActionDialogProps, 'onClose'>) {
  return (
    <DialogButton label={props.verb}>
      {(close) => <ActionDialog {...props} onClose={close} />}
    </DialogButton>
  );
}

/** Opens a terminal, whose code is loaded on first use. */
import { DialogButton } from './action-dialog.tsx';
import { LazyDialog } from './lazy-dialog.tsx';
import type { ShellTarget } from './shell-session.ts';

export function TerminalButton(target: ShellTarget) {
  return (
    <DialogButton label="Terminal">
      {(close) => (
        <LazyDialog
          title={`Terminal ${target.isNode ? 'on' : 'in'} ${target.name}`}
          load={() => import('./terminal.tsx')}
          onClose={close}
        >
          {({ TerminalPanel }) => <TerminalPanel {...target} />}
        </LazyDialog>
      )}
    </DialogButton>
  );
}

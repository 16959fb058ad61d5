/** The buttons that ask all sites at once: a command, and a search in their logs. */
import { namespaceOf } from '../../../../src/core/base/namespaces.ts';
import { splitServiceKey } from '../../../../src/core/base/parent-key.ts';
import { DialogButton } from '../../actions/action-dialog.tsx';
import { LazyDialog } from '../../actions/lazy-dialog.tsx';
import { may } from '../../state/user.ts';

export interface QuestionSubject {
  readonly kind: 'service' | 'application';
  readonly name: string;
}

export function QuestionButtons({ kind, name }: QuestionSubject) {
  const namespace = namespaceOf(splitServiceKey(name).name);
  return (
    <>
      {may('logs.read', namespace) && (
        <DialogButton label="Search logs">
          {(close) => (
            <LazyDialog
              title={`Search the logs of ${name}`}
              load={() => import('./log-search.tsx')}
              onClose={close}
            >
              {({ LogSearchForm }) => <LogSearchForm kind={kind} name={name} />}
            </LazyDialog>
          )}
        </DialogButton>
      )}
      {kind === 'service' && may('instances.exec', namespace) && (
        <DialogButton label="Run a command">
          {(close) => (
            <LazyDialog
              title={`Run a command in ${name}`}
              load={() => import('./site-command.tsx')}
              onClose={close}
            >
              {({ SiteCommandForm }) => <SiteCommandForm name={name} />}
            </LazyDialog>
          )}
        </DialogButton>
      )}
    </>
  );
}

import type { Permission } from '../../../../src/core/access/permissions.ts';
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import { ActionButton } from '../../actions/action-dialog.tsx';
import {
  deleteApplication,
  operateApplication,
  rollBackApplication,
} from '../../actions/actions.ts';
import { RollbackButton } from '../../actions/rollback-dialog.tsx';
import { may } from '../../state/user.ts';
import type { LiveApplication } from './live-application.ts';

/** What a rollback or a deletion needs for each kind of member, besides `services.write`. */
const WRITE_PERMISSIONS: Readonly<Record<string, Permission>> = {
  Artifact: 'objects.write',
  Config: 'configs.write',
  Secret: 'secrets.write',
  Task: 'tasks.write',
};

interface ApplicationActionsProps {
  readonly application: LiveApplication;
}

export function ApplicationActions({ application }: ApplicationActionsProps) {
  const { name, owner, services, spec, versions } = application;
  const { namespace } = scopeOfName(name);
  if (!may('services.write', namespace)) return null;
  const mayWriteAll = spec.resources.every(({ kind }) =>
    may(WRITE_PERMISSIONS[kind] ?? 'services.write', namespace),
  );
  const stopped = services.filter(({ phase }) => phase === 'STOPPED').length;
  const button = (verb: string, request: 'restart' | 'stop' | 'start', effect: string) => (
    <ActionButton
      verb={verb}
      subject={name}
      action={operateApplication(request, name)}
      isDestructive={request === 'stop'}
    >
      <p>{effect}</p>
    </ActionButton>
  );
  return (
    <>
      {stopped > 0 &&
        button(
          'Start',
          'start',
          'The stopped services start again on the same nodes, with their volumes.',
        )}
      {stopped < services.length && (
        <>
          {button(
            'Restart',
            'restart',
            'The instances of all services are replaced, unless they are stopped.',
          )}
          {button(
            'Stop',
            'stop',
            'All services stop until you start them again. They keep their nodes, volumes and logs.',
          )}
        </>
      )}
      {mayWriteAll && (
        <RollbackButton name={name} history={versions} actionFor={rollBackApplication} />
      )}
      {mayWriteAll && owner === 'user' && (
        <ActionButton verb="Delete" subject={name} action={deleteApplication(name)} isDestructive>
          <p>
            Its services, tasks, configs, secrets, artifacts and history are deleted, at every site.
            Its volumes are kept.
          </p>
        </ActionButton>
      )}
    </>
  );
}

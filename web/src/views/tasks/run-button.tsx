/** Starts a run of a declared task, and opens its page. */
import { useState } from 'preact/hooks';
import { fullId, namespaceOf, shortName } from '../../../../src/core/base/namespaces.ts';
import type { TaskView } from '../../../../src/features/tasks/core/kinds/task/schema.ts';
import { newRunId } from '../../../../src/features/tasks/core/run-id.ts';
import { ActionDialog, type Closable, DialogButton } from '../../actions/action-dialog.tsx';
import { useDraft } from '../../state/draft.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';

export function RunButton({ task }: { readonly task: TaskView }) {
  if (!may('tasks.write', namespaceOf(task.name))) return null;
  return (
    <DialogButton label="Run now" isPrimary>
      {(close) => <RunDialog task={task} onClose={close} />}
    </DialogButton>
  );
}

function RunDialog({ task: { name, spec }, onClose }: Closable & { readonly task: TaskView }) {
  const [typed, forget] = useDraft<Record<string, string>>(`run ${name}`, {});
  // The id stays the same if the request is repeated, so that the task runs once.
  const [id] = useState(() => fullId(newRunId(shortName(name), Math.random()), namespaceOf(name)));
  const given = new Map(
    Object.entries(typed.value).filter(([key]) => Object.hasOwn(spec.parameters, key)),
  );
  const action = {
    command: ['task', 'submit', name, ...[...given].flatMap((pair) => ['-p', pair.join('=')])],
    path: '/v1/runs',
    body: { runs: [{ id, name, parameters: Object.fromEntries(given) }] },
  };
  const open = (): void => {
    forget();
    location.hash = href('runs', id);
  };
  return (
    <ActionDialog verb="Run" subject={name} action={action} onDone={open} onClose={onClose}>
      {Object.entries(spec.parameters).map(([key, fallback]) => (
        <label key={key}>
          {key}
          <input
            required={fallback === null}
            autocapitalize="none"
            value={given.get(key) ?? fallback ?? ''}
            onInput={({ currentTarget }) => {
              typed.value = { ...typed.value, [key]: currentTarget.value };
            }}
          />
        </label>
      ))}
      <p>The task runs once, in addition to its schedule.</p>
    </ActionDialog>
  );
}

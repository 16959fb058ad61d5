/** One run: the result of each part, and the output of the chosen part. */
import { useState } from 'preact/hooks';
import { formatSeconds } from '../../../../src/cli/output/age.ts';
import { namespaceOfId } from '../../../../src/core/base/namespaces.ts';
import { resultOf } from '../../../../src/features/tasks/cli/run-texts.ts';
import type { PartView, RunView } from '../../../../src/features/tasks/core/run-view.ts';
import { ActionButton } from '../../actions/action-dialog.tsx';
import { cancelRun } from '../../actions/actions.ts';
import { Command } from '../../actions/command.tsx';
import { Logs } from '../../actions/logs.tsx';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { stateColumn } from '../../components/columns.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { StateNotice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { Unanswered } from '../missing.tsx';
import { RUNS_MS, runCondition } from './run-table.tsx';
import { tasks } from './task-list.tsx';

type NumberedPart = PartView & { readonly index: number };

const PART_COLUMNS: readonly TableColumn<NumberedPart>[] = [
  stateColumn(runCondition),
  { title: 'Node', value: ({ node }) => node },
  { title: 'Attempt', width: '4.5rem', isOptional: true, value: ({ attempt }) => attempt },
  { title: 'Exit code', width: '5rem', isOptional: true, value: ({ exitCode }) => exitCode ?? '' },
  {
    title: 'Ran',
    width: '5rem',
    isOptional: true,
    value: ({ ranMs }) => ranMs ?? 0,
    cell: ({ ranMs }) => ranMs !== null && formatSeconds(ranMs),
  },
  { title: 'Last output', width: '40%', wraps: true, value: resultOf },
];

export function RunPage({ name: id }: { readonly name: string }) {
  const { value: run, error } = usePolling<RunView>(`/v1/runs/${encodeURIComponent(id)}`, RUNS_MS);
  if (run === null) return <Unanswered noun="run" name={id} view="tasks" error={error} />;
  const { name, createdAtMs, endedAtMs, parts, state } = run;
  const reason = parts.find((part) => part.state === state && part.reason !== '')?.reason;
  const isDeclared = tasks.value.some((task) => task.name === name);
  const facts = {
    Task: isDeclared ? <a href={href('tasks', name)}>{name}</a> : name,
    Succeeded: `${parts.filter((part) => part.state === 'SUCCEEDED').length} of ${parts.length}`,
    Took: endedAtMs !== null && formatSeconds(endedAtMs - createdAtMs),
    Age: <Age sinceMs={createdAtMs} />,
  };
  const cancel = endedAtMs === null && may('tasks.write', namespaceOfId(id)) && (
    <ActionButton verb="Cancel run" subject={id} action={cancelRun(id)}>
      <p>The run is cancelled and its processes are stopped.</p>
    </ActionButton>
  );
  return (
    <Page title={id} badge={<Badge {...runCondition(run)} />} actions={cancel}>
      {reason && state !== 'SUCCEEDED' && (
        <StateNotice subject="This run" {...runCondition(run)} reason={reason} />
      )}
      <Facts facts={facts} />
      <Parts run={run} />
    </Page>
  );
}

function Parts({ run: { id, parts, state } }: { readonly run: RunView }) {
  const [clicked, setChosen] = useState<number | null>(null);
  // A failed run opens on a part that has failed.
  const chosen =
    clicked ??
    Math.max(
      0,
      parts.findIndex((one) => one.state === state),
    );
  const part = parts[chosen];
  const chooser: TableColumn<NumberedPart> = {
    title: 'Part',
    width: '6rem',
    value: ({ index }) => index,
    cell: ({ index }) => (
      <button
        type="button"
        class={index === chosen ? 'primary' : undefined}
        aria-pressed={index === chosen}
        onClick={() => setChosen(index)}
      >
        Part {index}
      </button>
    ),
  };
  const words = ['task', 'logs', id, ...(chosen > 0 ? ['--part', String(chosen)] : [])];
  return (
    <>
      <Section title="Results">
        <Table
          label="parts"
          rows={parts.map((one, index) => ({ ...one, index }))}
          columns={parts.length > 1 ? [chooser, ...PART_COLUMNS] : PART_COLUMNS}
          keyOf={({ index }) => index}
        />
      </Section>
      {part && part.attempt > 0 && part.node !== '' && may('logs.read', namespaceOfId(id)) && (
        <Section title="Logs" actions={<Command words={words} />}>
          {/* While it runs, its cluster knows the node. */}
          <Logs key={chosen} id={part.id} node={part.state === 'RUNNING' ? undefined : part.node} />
        </Section>
      )}
    </>
  );
}

/** Declared tasks, their queues, and the newest runs. */
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import type { QueueView } from '../../../../src/features/tasks/core/kinds/queue/schema.ts';
import { startsOf } from '../../../../src/features/tasks/core/kinds/task/columns.ts';
import type { TaskView } from '../../../../src/features/tasks/core/kinds/task/schema.ts';
import { ApplyButton } from '../../actions/apply-button.tsx';
import { Command } from '../../actions/command.tsx';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { linkColumn, stateColumn } from '../../components/columns.tsx';
import { Columns, Facts, Page, Section } from '../../components/page.tsx';
import { Empty, Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import type { HealthCondition } from '../../state/health.ts';
import { watched } from '../../state/live.ts';
import { isChosen } from '../../state/namespace.ts';
import { href } from '../../state/router.ts';
import { Missing } from '../missing.tsx';
import { RunButton } from './run-button.tsx';
import { RUNS_MS, RunTable, runCondition } from './run-table.tsx';

export const tasks = watched<TaskView>('task');

const TASK_COLUMNS: readonly TableColumn<TaskView>[] = [
  linkColumn(
    'Task',
    ({ name }) => name,
    ({ name }) => href('tasks', name),
  ),
  { ...stateColumn(lastRunCondition), title: 'Last run' },
  { title: 'Starts', value: ({ spec }) => startsOf(spec) },
];

const QUEUE_COLUMNS: readonly TableColumn<QueueView>[] = [
  { title: 'Queue', value: ({ name }) => name },
  { title: 'Order', value: ({ spec }) => spec.order },
  { title: 'Waiting', value: ({ waiting }) => waiting },
];

function lastRunCondition({ lastRun }: TaskView): HealthCondition {
  return lastRun ? runCondition(lastRun) : { health: 'idle', label: 'none' };
}

export function TaskList() {
  // Poll the tasks and queues, because the watch only sends them when they are applied, not when
  // their runs change.
  const declared =
    usePolling<{ items: TaskView[] }>('/v1/tasks', RUNS_MS).value?.items ?? tasks.value;
  const queues = usePolling<{ items: QueueView[] }>('/v1/queues', RUNS_MS).value?.items;
  return (
    <Page title="Tasks" actions={<ApplyButton needs="tasks.write" />}>
      <Columns>
        <Section title="Declared tasks">
          <Table
            label="tasks"
            rows={declared.filter(({ name }) => isChosen(scopeOfName(name)))}
            columns={TASK_COLUMNS}
            keyOf={({ name }) => name}
            empty={
              <Empty title="No declared tasks">
                Apply a manifest with <code>kind: Task</code>, or use <code>tendril run</code>.
              </Empty>
            }
          />
        </Section>
        <Section title="Queues">
          <Table
            label="queues"
            rows={queues?.filter(({ name }) => isChosen(scopeOfName(name))) ?? []}
            columns={QUEUE_COLUMNS}
            keyOf={({ name }) => name}
            empty={
              queues ? (
                <Empty title="No declared queues">Runs start in order of arrival.</Empty>
              ) : (
                <Loading />
              )
            }
          />
        </Section>
      </Columns>
      <Section title="Runs">
        <RunTable />
      </Section>
    </Page>
  );
}

export function TaskPage({ name }: { readonly name: string }) {
  const task = tasks.value.find((one) => one.name === name);
  if (!task) return <Missing noun="task" name={name} view="tasks" />;
  const { spec, createdAtMs } = task;
  const facts = {
    Starts: startsOf(spec),
    Runtime: spec.runtime,
    Queue: spec.queue,
    Parts: spec.parallel,
    Nodes: spec.select,
    Retries: spec.retries,
    Parameters: Object.keys(spec.parameters).join(', '),
    Age: <Age sinceMs={createdAtMs} />,
  };
  return (
    <Page title={name} actions={<RunButton task={task} />}>
      <Facts facts={facts} />
      <Section title="Runs" actions={<Command words={['task', 'get', '--task', name]} />}>
        <RunTable task={name} />
      </Section>
    </Page>
  );
}

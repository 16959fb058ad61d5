/** The newest runs of all tasks, or of one. */

import { scopeOfRun } from '../../../../src/core/access/scopes.ts';
import { resultOf } from '../../../../src/features/tasks/cli/run-texts.ts';
import type { RunView } from '../../../../src/features/tasks/core/run-view.ts';
import type { TaskState } from '../../../../src/features/tasks/core/task.ts';
import { usePolling } from '../../api/use-polling.ts';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { ErrorNotice, Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import type { HealthCondition, HealthLevel } from '../../state/health.ts';
import { isChosen } from '../../state/namespace.ts';
import { href } from '../../state/router.ts';

const RUNS_SHOWN = 200;
export const RUNS_MS = 1_500;

const STATES: Readonly<Record<TaskState, HealthLevel>> = {
  QUEUED: 'idle',
  RUNNING: 'busy',
  SUCCEEDED: 'good',
  FAILED: 'bad',
  TIMED_OUT: 'bad',
  MISSED: 'bad',
  CANCELLED: 'idle',
};

export function runCondition({ state }: { readonly state: TaskState }): HealthCondition {
  return { health: STATES[state], label: state.toLowerCase().replace('_', ' ') };
}

const COLUMNS: readonly TableColumn<RunView>[] = [
  linkColumn(
    'Run',
    ({ id }) => id,
    ({ id }) => href('runs', id),
  ),
  stateColumn(runCondition),
  {
    title: 'Node',
    isOptional: true,
    value: ({ parts }) => (parts.length > 1 ? `${parts.length} parts` : (parts[0]?.node ?? '')),
  },
  ageColumn(({ createdAtMs }) => createdAtMs),
  {
    title: 'Last output',
    width: '40%',
    wraps: true,
    isOptional: true,
    value: ({ parts, state }) => {
      const part = parts.find((one) => one.state === state);
      return part ? resultOf(part) : '';
    },
  },
];

type RunList = { readonly items: readonly RunView[] };

export function RunTable({ task }: { readonly task?: string }) {
  const ofTask = task === undefined ? '' : `&task=${encodeURIComponent(task)}`;
  const newest = usePolling<RunList>(`/v1/runs?newest=true&limit=${RUNS_SHOWN}${ofTask}`, RUNS_MS);
  const { value, error } = newest;
  if (value === null) return error ? <ErrorNotice error={error} /> : <Loading />;
  const rows = value.items
    .filter(({ id, name }) => (task === undefined ? isChosen(scopeOfRun(id)) : name === task))
    .sort((a, b) => b.createdAtMs - a.createdAtMs)
    .slice(0, RUNS_SHOWN);
  return (
    <>
      <Table label="runs" rows={rows} columns={COLUMNS} keyOf={({ id }) => id} />
      {value.items.length >= RUNS_SHOWN && (
        <p class="muted">
          These are the newest runs. <code>tendril task get</code> lists all.
        </p>
      )}
    </>
  );
}

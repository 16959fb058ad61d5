/** The programs that a request about tasks may start, for the check of host access (ADR 0044). */
import type { HostUser } from '../../../../core/access/host-access.ts';
import { scopeOfName, scopeOfRun } from '../../../../core/access/scopes.ts';
import type { Declaration } from '../../../../core/kinds/kind.ts';
import type { RequestOf } from '../../../../core/orchestrator/requests/request-handler.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { hostAccessOfTask } from '../host-access.ts';
import { type DeclaredTask, workOf } from '../task.ts';

export function hostUsersOfTask(
  state: OrchestratorState,
  { name, spec }: Declaration<DeclaredTask>,
): HostUser[] {
  return [ofTask(name, spec), ...ofTasks(state, followersOf(state, [name]))];
}

export function hostUsersOfRuns(
  state: OrchestratorState,
  { runs, works }: RequestOf<'submitRuns'>,
): HostUser[] {
  const accessOfWorks = works.map(hostAccessOfTask);
  const adHoc = runs.flatMap(({ id, work }) => {
    const access = work === undefined ? [] : (accessOfWorks[work] ?? []);
    return access.length === 0 ? [] : { subject: `run ${id}`, scope: scopeOfRun(id), access };
  });
  const names = new Set(runs.flatMap(({ name, work }) => (work === undefined ? name : [])));
  return [...adHoc, ...ofTasks(state, [...names, ...followersOf(state, [...names])])];
}

function ofTask(name: string, spec: DeclaredTask): HostUser {
  const access = hostAccessOfTask(workOf(spec));
  return { subject: `task ${name}`, scope: scopeOfName(name), access };
}

function ofTasks(state: OrchestratorState, names: readonly string[]): HostUser[] {
  return names.flatMap((name) => {
    const record = state.resource('Task', name);
    return record ? ofTask(name, record.spec as DeclaredTask) : [];
  });
}

/**
 * Returns the tasks that `after` triggers, directly or indirectly, when the tasks in `names`
 * succeed.
 */
function followersOf(state: OrchestratorState, names: readonly string[]): string[] {
  const reached = new Set(names);
  const tasks = state.resourcesOf('Task');
  for (const task of reached)
    for (const { name, spec } of tasks)
      if ((spec as DeclaredTask).after.includes(task)) reached.add(name);
  return [...reached].slice(names.length);
}

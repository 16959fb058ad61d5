/** The programs that a request about tasks may start, for the check of host access (ADR 0018). */
import type { HostUser } from '../../../../core/access/host-access.ts';
import { scopeOfName, scopeOfRun } from '../../../../core/access/scopes.ts';
import type { Declaration } from '../../../../core/kinds/kind.ts';
import type { RequestOf } from '../../../../core/orchestrator/requests/request-handler.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { hostAccessOfTask, specOfTask } from '../host-access.ts';
import { type DeclaredTask, workOf } from '../task.ts';

export function hostUsersOfTask(
  state: OrchestratorState,
  { name, spec }: Declaration<DeclaredTask>,
): HostUser[] {
  return [{ ...ofTask(name, spec), isNew: true }, ...ofTasks(state, followersOf(state, [name]))];
}

export function hostUsersOfRuns(
  state: OrchestratorState,
  { runs, works }: RequestOf<'submitRuns'>,
): HostUser[] {
  const programs = works.map((work) => ({
    access: hostAccessOfTask(work),
    specs: [specOfTask(work)],
  }));
  const adHoc = runs.flatMap(({ id, work }) => {
    const program = work === undefined ? undefined : programs[work];
    return program ? { subject: `run ${id}`, scope: scopeOfRun(id), isNew: true, ...program } : [];
  });
  const names = new Set(runs.flatMap(({ name, work }) => (work === undefined ? name : [])));
  return [...adHoc, ...ofTasks(state, [...names, ...followersOf(state, [...names])])];
}

function ofTask(name: string, spec: DeclaredTask): HostUser {
  const work = workOf(spec);
  const access = hostAccessOfTask(work);
  return { subject: `task ${name}`, scope: scopeOfName(name), access, specs: [specOfTask(work)] };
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

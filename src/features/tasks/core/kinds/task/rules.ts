/** Applies and deletes Tasks in the replicated state. Neither affects the task's existing runs. */

import { namespaceOf } from '../../../../../core/base/namespaces.ts';
import { refused } from '../../../../../core/base/result.ts';
import type { Declaration, ResourceRules } from '../../../../../core/kinds/kind.ts';
import { KindRecords } from '../../../../../core/kinds/records.ts';
import { findUnshared } from '../../../../../core/orchestrator/access/namespace-borders.ts';
import type { OrchestratorState } from '../../../../../core/orchestrator/state/state.ts';
import {
  explainMissing,
  explainOversized,
  missingContents,
} from '../../../../../services/reconcile/core/contents.ts';
import { taskLimits } from '../../limits.ts';
import { hostUsersOfTask } from '../../orchestrator/host-users.ts';
import type { DeclaredTask } from '../../task.ts';
import { TaskQueue } from '../../task-queue.ts';
import { taskView } from './view.ts';

const KIND = 'Task';
const records = new KindRecords(KIND, taskLimits.tasks);

export const taskRules: ResourceRules<DeclaredTask> = {
  max: taskLimits.tasks,

  findProblem,

  view: taskView,

  hostUsers: hostUsersOfTask,

  apply(state, declaration, atMs, changes) {
    const answer = records.check(state, declaration);
    if (answer) return answer;
    const what = findProblem(state, declaration);
    if (what !== null) return refused({ code: 'conflict', what, details: [] });
    state.part(TaskQueue).triggers.declared(declaration.name, atMs);
    return records.store(state, declaration, atMs, changes);
  },

  delete(state, name, _atMs, changes) {
    const answer = records.remove(state, name, changes);
    if (answer.ok) state.part(TaskQueue).triggers.deleted(name);
    return answer;
  },
};

function findProblem(
  state: OrchestratorState,
  { name, spec }: Declaration<DeclaredTask>,
): string | null {
  const namespace = namespaceOf(name);
  const missing = [
    ...missingContents(state, spec, namespace),
    ...findUnshared(state, KIND, spec, namespace),
  ];
  if (missing.length > 0) return explainMissing(`task ${name}`, missing);
  const oversized = explainOversized(state, spec, { namespace, user: `task ${name}` });
  if (oversized) return oversized;
  const circle = circleOf(state, name, spec);
  return circle && `these tasks would trigger each other in a cycle: ${circle.join(' after ')}`;
}

/** The cycle of tasks that leads from `name` back to itself, or null if there is none. */
function circleOf(state: OrchestratorState, name: string, spec: DeclaredTask): string[] | null {
  const seen = new Set<string>();
  const follow = (path: readonly string[], after: readonly string[]): string[] | null => {
    for (const next of after) {
      if (next === name) return [...path, next];
      if (seen.has(next)) continue;
      seen.add(next);
      const declared = state.resource(KIND, next)?.spec as DeclaredTask | undefined;
      const circle = follow([...path, next], declared?.after ?? []);
      if (circle) return circle;
    }
    return null;
  };
  return follow([name], spec.after);
}

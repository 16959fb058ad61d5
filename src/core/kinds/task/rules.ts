/** What applying and deleting a Task do to the state. Neither changes its runs. */
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import { ok, refused } from '../../base/result.ts';
import type { DeclaredTask } from '../../model/task.ts';
import { explainMissing, missingContents } from '../../orchestrator/contents.ts';
import { findUnshared } from '../../orchestrator/namespace-borders.ts';
import type { OrchestratorState } from '../../orchestrator/state.ts';
import type { ResourceRules } from '../kind.ts';

const KIND = 'Task';

export const taskRules: ResourceRules<DeclaredTask> = {
  apply(state, { labels, name, spec }, atMs, changes) {
    const present = state.resource(KIND, name);
    if (present && isEqual(present.spec, spec) && isEqual(present.labels, labels))
      return ok({ effect: 'unchanged', name });
    if (!present && state.resourcesOf(KIND).length >= limits.tasks) {
      const what = `${limits.tasks} tasks in one orchestrator`;
      return refused({ code: 'limit_reached', what, details: [] });
    }
    const namespace = namespaceOf(name);
    const missing = [
      ...missingContents(state, spec, namespace),
      ...findUnshared(state, KIND, spec, namespace),
    ];
    if (missing.length > 0) {
      const what = explainMissing(`task ${name}`, missing);
      return refused({ code: 'conflict', what, details: [] });
    }
    const circle = circleOf(state, name, spec);
    if (circle !== null) {
      const what = `these tasks would start each other for ever: ${circle.join(' after ')}`;
      return refused({ code: 'conflict', what, details: [] });
    }
    const createdAtMs = present?.createdAtMs ?? atMs;
    state.putResource({ kind: KIND, name, labels, spec, createdAtMs, updatedAtMs: atMs });
    state.tasks.triggers.declared(name, atMs);
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`task/${name}`, present ? 'changed' : 'created');
    return ok({ effect: present ? 'changed' : 'created', name });
  },

  delete(state, name, _atMs, changes) {
    if (!state.resource(KIND, name))
      return refused({ code: 'not_found', what: `task ${name}`, details: [] });
    state.removeResource(KIND, name);
    state.tasks.triggers.deleted(name);
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`task/${name}`, 'is gone');
    return ok({ effect: 'deleted', name });
  },
};

/** The tasks that lead from `name` back to it. Null: there is no such way. */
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

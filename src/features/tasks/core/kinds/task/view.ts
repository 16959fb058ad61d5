/** What users see of a Task. */
import { namespaceOf } from '../../../../../core/base/namespaces.ts';
import { withRelativeNames } from '../../../../../core/kinds/references.ts';
import type { ResourceRecord } from '../../../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../../../core/orchestrator/views/views.ts';
import { runView } from '../../run-views.ts';
import type { DeclaredTask } from '../../task.ts';
import { TaskQueue } from '../../task-queue.ts';
import type { TaskView } from './schema.ts';

export function taskView(
  { createdAtMs, labels, name, spec, updatedAtMs }: ResourceRecord,
  { state }: ViewContext,
): TaskView {
  const tasks = state.part(TaskQueue);
  const run = tasks.lastRunOf(name);
  const last = run && runView(run);
  return {
    name,
    labels,
    createdAtMs,
    updatedAtMs,
    lastRun: last ? { id: last.id, state: last.state, createdAtMs: last.createdAtMs } : null,
    // The cast is safe: the spec was parsed when it was applied.
    spec: withRelativeNames('Task', spec as DeclaredTask, namespaceOf(name)),
  };
}

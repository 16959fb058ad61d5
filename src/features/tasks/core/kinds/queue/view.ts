/** What users see of a Queue. */
import type { ResourceRecord } from '../../../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../../../core/orchestrator/views/views.ts';
import { TaskQueue } from '../../task-queue.ts';
import type { QueueSpec, QueueView } from './schema.ts';

export function queueView(
  { createdAtMs, labels, name, spec, updatedAtMs }: ResourceRecord,
  { state }: ViewContext,
): QueueView {
  const tasks = state.part(TaskQueue);
  const waiting = tasks.countWaitingIn(name);
  // The cast is safe: the spec was parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, waiting, spec: spec as QueueSpec };
}

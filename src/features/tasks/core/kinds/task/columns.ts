import { formatLabels, type KindColumn } from '../../../../../core/kinds/kind.ts';
import type { TaskView } from './schema.ts';

export const taskColumns: readonly KindColumn<TaskView>[] = [
  { head: 'LAST RUN', value: ({ lastRun }) => lastRun?.id ?? '' },
  { head: 'STATE', value: ({ lastRun }) => (lastRun ? { state: lastRun.state } : '') },
  { head: 'STARTS', value: ({ spec }) => startsOf(spec) },
  { head: 'RUNTIME', wide: true, value: ({ spec }) => spec.runtime },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];

export function startsOf({ after, schedule }: TaskView['spec']): string {
  if (schedule) return schedule.cron;
  return after.length > 0 ? `after ${after.join(', ')}` : 'on request';
}

/** The parts of the replicated state that belong to features, by their names in a snapshot. */
import type { StatePartClass } from '../core/orchestrator/state/state.ts';
import { AlertTable } from './alerts/core/alerts.ts';
import { ObjectTable } from './artifacts/core/object-table.ts';
import { Formations } from './micro-clouds/core/orchestrator/formations.ts';
import { TaskQueue } from './tasks/core/task-queue.ts';

export const FEATURE_STATE: Readonly<Record<string, StatePartClass>> = {
  alerts: AlertTable,
  formations: Formations,
  objects: ObjectTable,
  tasks: TaskQueue,
};

import type { OperationView } from '../operation.ts';
import type { OperationRecord } from './formation-records.ts';

export function operationView({
  action,
  createdAtMs,
  endedAtMs,
  id,
  labels,
  reason,
  state,
  steps,
  topology,
}: OperationRecord): OperationView {
  return {
    id,
    topology,
    labels,
    action,
    state,
    reason,
    createdAtMs,
    endedAtMs,
    steps: [...steps],
  };
}

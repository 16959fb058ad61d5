import type { OperationView } from '../operation.ts';
import type { OperationRecord } from './formation-records.ts';

export function operationView({
  action,
  createdAtMs,
  endedAtMs,
  id,
  reason,
  state,
  steps,
  topology,
}: OperationRecord): OperationView {
  return {
    id,
    topology,
    action,
    state,
    reason,
    createdAtMs,
    endedAtMs,
    steps: [...steps],
  };
}

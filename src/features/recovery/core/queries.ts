import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import { recoveryOf } from './state.ts';

export const recoveryQueries: StateQueries = {
  backupProblem: (state) => recoveryOf(state).lastRun?.problem ?? null,
  parentRevocations: (state) => recoveryOf(state).parentRevocations ?? [],
};

import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import { protectionOf } from './protection.ts';
import { recoveryOf } from './state.ts';

export const recoveryQueries: StateQueries = {
  backupProblem(state) {
    const failure = recoveryOf(state).lastRun?.problem ?? null;
    const { isRequired, problem } = protectionOf(state);
    const reason = (isRequired ? problem : null) ?? failure;
    return reason === null ? null : { reason, hasFailed: failure !== null };
  },
  parentRevocations: (state) => recoveryOf(state).parentRevocations ?? [],
};

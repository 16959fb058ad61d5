/** Connects the routes of rollouts to the state of a replica. */
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createRolloutApi } from '../api/routes.ts';
import { findRollout, RolloutTable } from '../core/records.ts';
import { rolloutView } from '../core/views.ts';

export const wavesOnReplica: ReplicaFeature = {
  create: ({ clock, core }) => ({
    api: createRolloutApi({
      list: () => [...core.state.part(RolloutTable).bySubject.values()],
      find: (name, kind) => findRollout(core.state, { name, kind }),
      view: (rollout) => rolloutView(rollout, core.viewContext(clock.nowMs())),
    }),
  }),
};

/** Plans on a replica. The planner is loaded for the first one. */
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createPlanApi } from '../api/index.ts';
import type { Planner } from './planner.ts';

export const plansOnReplica: ReplicaFeature = {
  create(components) {
    let planner: Promise<Planner> | undefined;
    const load = () => {
      planner ??= import('./create-planner.ts').then(({ createPlanner }) =>
        createPlanner(components),
      );
      return planner;
    };
    return { api: createPlanApi(load) };
  },
};

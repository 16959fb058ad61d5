import type { ApiFeature } from '../../../api/feature.ts';
import { hasRunOn, type RunReader, readableRuns } from './readable-runs.ts';
import { runRoutes } from './routes.ts';

/** Creates the API of the tasks feature. `runs` must read the runs of all namespaces. */
export function createTaskApi(runs: RunReader): ApiFeature {
  return {
    addRoutes: (routes, context) => runRoutes(routes, context, (user) => readableRuns(user, runs)),
    mayReadLogsOn: (user, id, node) => hasRunOn(user, runs, id, node),
  };
}

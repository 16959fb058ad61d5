import type { Api, RouteContext } from '../../../api/context.ts';
import { formationRoutes } from './formations.ts';
import { operationRoutes } from './operations.ts';
import { poolRoutes } from './pool.ts';

export function addMicroCloudRoutes(routes: Api, context: RouteContext): void {
  const { admission, formations } = context;
  poolRoutes(routes, context);
  operationRoutes(routes);
  if (admission && formations) formationRoutes(routes, admission, formations);
}

/**
 * Micro-clouds in the API: the pool, the operations of topologies, and the routes for free nodes.
 */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import type { OperationView } from '../core/operation.ts';
import type { PoolNode } from '../core/pool.ts';
import { type FormationService, formationRoutes } from './formations.ts';
import { operationRoutes } from './operations.ts';
import { poolRoutes } from './pool.ts';

interface MicroCloudApiComponents {
  readonly formations: FormationService;
  /** Returns the free nodes that are connected. */
  readonly pool: () => readonly PoolNode[];
  /** Returns the changes of all topologies, oldest first. */
  readonly operations: () => readonly OperationView[];
}

export function createMicroCloudApi(components: MicroCloudApiComponents): ApiFeature {
  const { formations, operations, pool } = components;
  const poolOf = (user: UserBackend) => (user.may('nodes.read') ? pool() : []);
  const operationsOf = (user: UserBackend) =>
    user.filter('topologies.read', operations(), ({ topology }) => scopeOfName(topology));
  return {
    addRoutes(routes, context) {
      poolRoutes(routes, context, poolOf);
      operationRoutes(routes, operationsOf);
      if (context.admission) formationRoutes(routes, context.admission, formations);
    },
  };
}

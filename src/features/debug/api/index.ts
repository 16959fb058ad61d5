import type { ApiFeature } from '../../../api/feature.ts';
import { DEBUG_PATH } from '../core/schema.ts';
import { debugRoutes, type ServeDebugSession } from './debug.ts';
import { nodeLogRoute, type OwnLogReader } from './node-log.ts';
import { topRoute } from './top.ts';

export function createDebugApi(serveSession: ServeDebugSession, ownLog: OwnLogReader): ApiFeature {
  return {
    upgradePath: DEBUG_PATH,
    addRoutes(routes, context) {
      debugRoutes(routes, context, serveSession);
      topRoute(routes, context);
      nodeLogRoute(routes, context, ownLog);
    },
  };
}

import type { ApiFeature } from '../../../api/feature.ts';
import { DEBUG_PATH } from '../core/schema.ts';
import { debugRoutes, execAllRoute, type OpenDebugRelay } from './debug.ts';
import { nodeLogRoute, type OwnLogReader } from './node-log.ts';
import { topRoute } from './top.ts';

export function createDebugApi(openRelay: OpenDebugRelay, ownLog: OwnLogReader): ApiFeature {
  return {
    upgradePath: DEBUG_PATH,
    addRoutes(routes, context) {
      debugRoutes(routes, context, openRelay);
      execAllRoute(routes, context, openRelay);
      topRoute(routes, context);
      nodeLogRoute(routes, context, ownLog);
    },
  };
}

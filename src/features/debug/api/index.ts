import type { Api, RouteContext } from '../../../api/context.ts';
import { debugRoutes } from './debug.ts';
import { topRoute } from './top.ts';

export function addDebugRoutes(routes: Api, context: RouteContext): void {
  debugRoutes(routes, context);
  topRoute(routes, context);
}

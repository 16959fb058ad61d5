import type { Api, RouteContext } from '../../../api/context.ts';
import { upgradeRoutes } from './routes.ts';

export function addUpgradeRoutes(routes: Api, context: RouteContext): void {
  if (context.upgrades) upgradeRoutes(routes, context, context.upgrades);
}

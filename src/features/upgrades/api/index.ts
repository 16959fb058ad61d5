/** Upgrades in the API: the routes, and the orders that pass through on their way to a cluster. */

import type { RouteContext } from '../../../api/context.ts';
import type { ApiFeature, ForwardedRequest } from '../../../api/feature.ts';
import { readBodyText } from '../../../api/request-body.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { listOrderedBlobs, upgradeOrderSchema } from '../core/schema.ts';
import { type UpgradeRouter, upgradeRoutes } from './routes.ts';

/** Matches the upgrade route of the cluster, or of a cluster below it. */
const UPGRADE_ROUTE = /(?:^|\/api\/)upgrades\/[^/]+$/;

export function createUpgradeApi(router: UpgradeRouter): ApiFeature {
  return {
    addRoutes: (routes, context) => upgradeRoutes(routes, context, router),
    readForwardedBody: (forwarded, context) =>
      forwarded.request.method === 'POST' && UPGRADE_ROUTE.test(forwarded.path)
        ? readUpgradeOrder(router, forwarded, context)
        : null,
  };
}

/**
 * Reads an upgrade order that is being forwarded to a cluster, and returns the body as a string.
 * Also lets the cluster download the package from here (child-access/read-assigned-only), unless
 * the user's permission to upgrade only applies inside the cluster.
 */
async function readUpgradeOrder(
  router: UpgradeRouter,
  { cluster, request }: ForwardedRequest,
  context: RouteContext,
): Promise<string> {
  const text = await readBodyText(request, context, 'the upgrade request');
  const order = parseBounded(tolerant(upgradeOrderSchema), parseJson(text)).data;
  if (order && request.backend.may('system.write'))
    for (const sha256 of listOrderedBlobs(order)) router.allowPackage(cluster, sha256);
  return text;
}

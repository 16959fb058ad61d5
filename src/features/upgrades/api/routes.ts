/** Upgrades of tendril on the nodes and the replicas of this orchestrator (ADR 0045). */

import * as z from 'zod/mini';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { Api, RouteContext } from '../../../api/context.ts';
import { requireVoter } from '../../../api/membership.ts';
import { emptySchema, nameParamsSchema } from '../../../api/schemas.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import {
  type UpgradeOrder,
  type UpgradeReport,
  upgradeOrderSchema,
  upgradeReportSchema,
} from '../core/schema.ts';

const tags = ['upgrades'];

/**
 * The interface to the upgrade service (src/features/upgrades/node/upgrade-service.ts). All methods
 * fail with a CodedError.
 */
export interface UpgradeRouter {
  /** Sends an order to a node or a replica of this orchestrator. */
  send(node: string, order: UpgradeOrder, user: UserBackend): Promise<UpgradeReport>;
  /** Carries out an order on this replica. */
  carryOut(order: UpgradeOrder): Promise<UpgradeReport>;
  /** Sends an order to another replica, on behalf of a voter that this replica has checked. */
  relay(replica: string, order: UpgradeOrder): Promise<UpgradeReport>;
  /** Starts or renews the lease of the child's restart, and resolves once it is committed. */
  expectRestart(child: string): Promise<void>;
  /** Lets the child download this package. */
  allowPackage(child: string, sha256: string): void;
}

export function upgradeRoutes(api: Api, context: RouteContext, router: UpgradeRouter): void {
  const { replicas } = context;
  const exchange = { tags, body: upgradeOrderSchema, response: { 200: upgradeReportSchema } };

  api.post(
    '/v1/upgrades/:name',
    {
      schema: {
        operationId: 'upgradeNode',
        summary: 'Passes one step of an upgrade to a node or a replica, and returns its report',
        description: 'Send the package as a blob first. Each step can be repeated.',
        params: nameParamsSchema,
        ...exchange,
      },
      config: { permission: 'system.write', errors: ['not_found', 'conflict', 'unreachable'] },
    },
    (request) => router.send(request.params.name, request.body, request.backend),
  );

  api.put(
    '/v1/restarts/:name',
    {
      schema: {
        operationId: 'expectRestart',
        summary: `Keeps the instances of a node or a cluster in place for ${limits.restartLeaseMs / 1000} s, even if it is offline`,
        tags,
        params: nameParamsSchema,
        response: { 200: emptySchema },
      },
      config: { permission: 'nodes.write' },
    },
    async ({ params }) => {
      await router.expectRestart(params.name);
      return {};
    },
  );

  if (!replicas) return;
  api.post(
    '/v1/replicas/upgrade',
    {
      onRequest: async (request) => requireVoter(request, replicas, 'order an upgrade'),
      schema: {
        operationId: 'upgradeReplica',
        summary: 'Accepts one step of an upgrade from a voter',
        description: 'With `for`, passes the step on to the replica with that name.',
        querystring: z.object({ for: z.optional(nameSchema) }),
        ...exchange,
      },
      config: {
        access: 'certificate',
        errors: [
          'certificate_refused',
          'not_a_member',
          'forbidden',
          'conflict',
          'not_found',
          'unreachable',
        ],
      },
    },
    ({ body, query }) => (query.for ? router.relay(query.for, body) : router.carryOut(body)),
  );
}

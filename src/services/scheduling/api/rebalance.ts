/** Moves instances to the nodes and clusters that placement prefers now (ADR 0035). */

import type { Api } from '../../../api/context.ts';
import { refusalError } from '../../../api/errors.ts';
import { applyQuerySchema } from '../../../api/schemas.ts';
import {
  type RebalanceMove,
  rebalancePlanSchema,
  rebalanceRequestSchema,
} from '../../../core/model/views/rebalance.ts';

export function rebalanceRoute(api: Api): void {
  api.post(
    '/v1/rebalance',
    {
      schema: {
        operationId: 'rebalance',
        summary: 'Migrates instances to the nodes and clusters that placement prefers now',
        description: 'Responds when the migrations have started. With dryRun=true nothing moves.',
        tags: ['instances'],
        querystring: applyQuerySchema,
        body: rebalanceRequestSchema,
        response: { 200: rebalancePlanSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
    },
    async (request) => {
      const { backend, body } = request;
      const service = body.service && backend.serviceNames.keyOf(body.service);
      const plan = await backend.planRebalance({ ...body, service });
      if (!plan.ok) throw refusalError(plan.error);
      if (request.query.dryRun) return plan.value;
      const migrate = async (move: RebalanceMove) => {
        const { instance, kind, to } = move;
        const migration = { type: 'migrateInstance', instance, [kind]: to } as const;
        const outcome = await backend.submit(migration);
        if (outcome.ok) return [move];
        // The instance or its target was removed while the plan was being computed.
        if (outcome.error.code === 'not_found') return [];
        throw refusalError(outcome.error);
      };
      return { ...plan.value, moves: (await Promise.all(plan.value.moves.map(migrate))).flat() };
    },
  );
}

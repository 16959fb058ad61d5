/** The routes for operations, which are requested changes to topologies, and for their steps. */

import * as z from 'zod/mini';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { type Api, submit } from '../../../api/context.ts';
import { dissolveBodySchema, list, nameParamsSchema, outcomeSchema } from '../../../api/schemas.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { matches, parseSelector } from '../../../core/model/selector.ts';
import { selectorSchema } from '../../../core/model/selector-schema.ts';
import { type OperationView, operationViewSchema } from '../core/operation.ts';

const tags = ['topologies'];

const DECISIONS = {
  promote: {
    type: 'promoteTopology',
    summary: 'Replaces the old clusters with the clusters of the changed topology',
  },
  revert: { type: 'revertTopology', summary: 'Dissolves the new clusters and keeps the old ones' },
  orphan: { type: 'orphanTopology', summary: 'Deletes a topology, and keeps its clusters' },
} as const;

export function operationRoutes(
  api: Api,
  operationsOf: (user: UserBackend) => OperationView[],
): void {
  decisionRoutes(api);

  api.get(
    '/v1/operations',
    {
      schema: {
        operationId: 'listOperations',
        summary: 'Lists the changes of topologies, oldest first',
        tags,
        querystring: z.strictObject({ selector: z.optional(selectorSchema) }),
        response: { 200: list(operationViewSchema) },
      },
      config: { permission: 'topologies.read' },
    },
    ({ backend, query }) => {
      const selector = parseSelector(query.selector ?? '');
      const all = operationsOf(backend);
      return { items: all.filter(({ labels }) => selector.ok && matches(selector.value, labels)) };
    },
  );

  api.get(
    '/v1/operations/:name',
    {
      schema: {
        operationId: 'getOperation',
        summary: 'Returns a change of a topology with its steps',
        tags,
        params: nameParamsSchema,
        response: { 200: operationViewSchema },
      },
      config: { permission: 'topologies.read', errors: ['not_found'] },
    },
    ({ backend, params: { name } }) => {
      const found = operationsOf(backend).find(({ id }) => id === name);
      if (!found) throw new CodedError('not_found', `operation ${name}`);
      return found;
    },
  );
}

/** The routes with which an operator ends a change or a topology. */
function decisionRoutes(api: Api): void {
  for (const [word, { summary, type }] of Object.entries(DECISIONS))
    api.post(
      `/v1/topologies/:name/${word}`,
      {
        schema: {
          operationId: type,
          summary,
          tags,
          params: nameParamsSchema,
          response: { 200: outcomeSchema },
        },
        config: { permission: 'topologies.write', errors: ['not_found', 'conflict'] },
      },
      (request) => submit(request, { type, name: request.params.name }),
    );

  api.post(
    '/v1/topologies/:name/dissolve',
    {
      schema: {
        operationId: 'dissolveTopology',
        tags,
        summary:
          'Deletes a topology and its clusters, even if their workloads cannot move elsewhere',
        params: nameParamsSchema,
        body: dissolveBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'topologies.write', errors: ['not_found', 'conflict'] },
    },
    (request) => {
      const { force, stop } = request.body;
      const { name } = request.params;
      const options = { isForced: force, stopsWork: stop };
      return submit(request, { type: 'dissolveTopology', name, ...options });
    },
  );
}

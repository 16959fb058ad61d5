/** The route of `tendril plan`, and the one at which a cluster rehearses for its parent. */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { callSignal } from '../../../api/context.ts';
import { refusalError } from '../../../api/errors.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { admitResources, inOrder, requestFor, resultsOf } from '../../../api/routes/apply.ts';
import { applyQuerySchema } from '../../../api/schemas.ts';
import { must } from '../../../core/base/assert.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { PlanQuery, PlanResult } from '../core/query.ts';
import {
  type RehearsalRequest,
  type RehearsalResponse,
  rehearsalRequestSchema,
  rehearsalResponseSchema,
} from '../core/schema.ts';
import { planBodySchema, planResponseSchema } from './schemas.ts';

export interface PlanService {
  plan(query: PlanQuery, signal: AbortSignal): Promise<PlanResult>;
  rehearse(request: RehearsalRequest, signal: AbortSignal): Promise<RehearsalResponse>;
}

const errors = ['not_found', 'limit_reached', 'timed_out'] as const;

export function createPlanApi(load: () => Promise<PlanService>): ApiFeature {
  return {
    addRoutes(routes, { clock }) {
      routes.post(
        '/v1/plan',
        {
          schema: {
            operationId: 'plan',
            summary: 'Predicts what applying resources, or losing a node, would do at each site',
            description:
              'Changes nothing, and needs the same permissions as /v1/apply. With dryRun=true, replicas that lead on demand hold no election for it.',
            tags: ['services'],
            querystring: applyQuerySchema,
            body: planBodySchema,
            response: { 200: planResponseSchema },
          },
          config: { permission: 'any', errors: ['invalid_manifest', 'unknown_kind', ...errors] },
        },
        async ({ backend, body: { folderBytes = {}, lose, now, resources }, principal }, reply) => {
          const { signal } = callSignal(reply, clock);
          if (lose !== undefined || resources.length === 0) backend.require('nodes.read');
          const groups = inOrder(await admitResources(backend, resources));
          const requests = groups.map((group) =>
            withSizes(requestFor(backend, group), folderBytes),
          );
          for (const request of requests) await requireAccepted(backend, request);
          const { plan, results } = await (await load()).plan(
            { principal, requests, lose, now },
            signal,
          );
          const items = groups.flatMap((group, at) =>
            resultsOf(group, must(results[at], 'a result')),
          );
          return { resources: items, ...plan };
        },
      );
      routes.post(
        '/v1/rehearsal',
        {
          schema: {
            operationId: 'rehearse',
            summary: "Computes a cluster's part of a plan. Its parent calls this",
            tags: ['clusters'],
            querystring: applyQuerySchema,
            body: rehearsalRequestSchema,
            response: { 200: rehearsalResponseSchema },
          },
          config: { permission: 'system.write', errors: ['conflict', ...errors] },
        },
        async ({ backend, body }, reply) => {
          const { signal } = callSignal(reply, clock);
          backend.require('services.read'); // the response covers all namespaces
          return (await load()).rehearse(body, signal);
        },
      );
    },
  };
}

/** A missing artifact is no obstacle, because only `apply` uploads the files. */
async function requireAccepted(backend: UserBackend, request: ClientRequest): Promise<void> {
  for await (const refusal of backend.refusalsOf(request))
    if (refusal.code !== 'artifact_missing') throw refusalError(refusal);
}

function withSizes<Request extends ClientRequest>(
  request: Request,
  sizes: Readonly<Record<string, number>>,
): Request {
  if (request.type === 'applyApplication')
    return { ...request, members: request.members.map((member) => withSizes(member, sizes)) };
  if (request.type !== 'applyResource' || request.kind !== 'Artifact') return request;
  const blob = request.spec as BlobReference; // parsed with the schema of its kind
  return { ...request, folderBytes: sizes[blob.sha256] };
}

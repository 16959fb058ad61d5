/** The route of `tendril plan`, and the one at which a cluster rehearses for its parent. */

import { scopeOfResource } from '../../../api/access/needs.ts';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { visibleRefusal } from '../../../api/access/visibility.ts';
import { callSignal } from '../../../api/context.ts';
import { refusalError } from '../../../api/errors.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { admitResources, inOrder } from '../../../api/routes/apply.ts';
import { applyQuerySchema } from '../../../api/schemas.ts';
import { requestFor, resultsOf } from '../../../changes/api/resource-file.ts';
import { must } from '../../../core/base/assert.ts';
import { refused } from '../../../core/base/result.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { kindNamed } from '../../../core/kinds/registry.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import { APPLICATION_KIND } from '../../../services/applications/core/records.ts';
import { type ApplicationSpec, memberKindOf } from '../../../services/applications/core/schema.ts';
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

const errors = ['not_found', 'limit_reached', 'timed_out', 'unreachable'] as const;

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
              'Changes nothing, and needs the permissions to apply and to read the resources. With dryRun=true, replicas that lead on demand hold no election for it.',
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
          for (const resource of groups.flat()) requireReadable(backend, resource);
          const requests = groups.map((group) =>
            withSizes(requestFor(backend, group), folderBytes),
          );
          for (const request of requests) await requireAccepted(backend, request);
          const { plan, results } = await (await load()).plan(
            { principal, requests, lose, now },
            signal,
          );
          const visible = results.map((one) =>
            one.ok ? one : refused(visibleRefusal(principal, one.error)),
          );
          const items = groups.flatMap((group, at) =>
            resultsOf(group, must(visible[at], 'a result')),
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

/** `unchanged` confirms a guess at a resource's contents, and a plan leaves no audit entry. */
function requireReadable(backend: UserBackend, resource: Resource): void {
  const kind = must(kindNamed(resource.kind), `kind ${resource.kind}`);
  const scope = scopeOfResource(kind, resource.metadata.name);
  // The cast is safe, because the spec was parsed with the schema of its kind.
  const members =
    resource.kind === APPLICATION_KIND ? (resource.spec as ApplicationSpec).resources : [];
  for (const { permissions } of [kind, ...members.map(memberKindOf)])
    backend.require(permissions.read, scope);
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

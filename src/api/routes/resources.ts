/** The routes of all kinds of resources: list, get, put and delete. */

import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { readIntent } from '../../changes/core/intent.ts';
import { DEFAULT_NAMESPACE, namespaceOf } from '../../core/base/namespaces.ts';
import { definitionKind } from '../../core/kinds/custom/kind.ts';
import type { Resource, ResourceKind } from '../../core/kinds/kind.ts';
import { KINDS } from '../../core/kinds/registry.ts';
import { resolveNames } from '../../core/kinds/resolve-names.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { userKind } from '../../core/kinds/user/kind.ts';
import { CodedError } from '../../core/model/errors.ts';
import { namespaceNameSchema } from '../../core/model/names.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import { narrow, viewsOf } from '../access/listings.ts';
import { scopeOfResource } from '../access/needs.ts';
import { type Api, idempotencyKey, type RouteContext, showOutcome, submit } from '../context.ts';
import { invalid } from '../errors.ts';
import { PAGES_DESCRIPTION, pageFields, pageOf, sendList } from '../lists.ts';
import { nameParamsSchema, outcomeSchema, page, readParamsSchema } from '../schemas.ts';

export const listQuerySchema = z.strictObject({
  namespace: z.optional(namespaceNameSchema),
  /** Leaves out the nodes, services and tasks of sites. Other kinds ignore it. */
  brief: z.optional(z.literal('true')),
  ...pageFields,
});

export function resourceRoutes(api: Api, context: RouteContext): void {
  for (const kind of KINDS) {
    readRoutes(kind, api, context);
    writeRoutes(kind, api);
  }
}

export function paramsOf({ nameSchema }: ResourceKind, usual: z.ZodMiniType<{ name: string }>) {
  return nameSchema ? z.strictObject({ name: nameSchema }) : usual;
}

function readRoutes(kind: ResourceKind, api: Api, context: RouteContext): void {
  const { singular, plural, viewSchema } = kind;
  const tags = [plural];

  api.get(
    `/v1/${plural}`,
    {
      schema: {
        operationId: `list${kind.kind}s`,
        summary: `Lists all ${plural}`,
        tags,
        description: PAGES_DESCRIPTION,
        querystring: listQuerySchema,
        response: { 200: page(viewSchema) },
      },
      config: { permission: kind.permissions.read },
    },
    (request, reply) => listResources(kind, request, reply, context),
  );

  api.get(
    `/v1/${plural}/:name`,
    {
      schema: {
        operationId: `get${kind.kind}`,
        summary: `Returns a ${singular}`,
        tags,
        params: paramsOf(kind, readParamsSchema),
        response: { 200: viewSchema },
      },
      config: { permission: kind.permissions.read, errors: ['not_found'] },
    },
    (request) => getResource(kind, request),
  );
}

function writeRoutes(kind: ResourceKind, api: Api): void {
  const { singular, plural } = kind;
  const tags = [plural];
  const isAssigned = kind === serviceKind || kind === applicationKind;

  api.put(
    `/v1/${plural}/:name`,
    {
      schema: {
        operationId: `put${kind.kind}`,
        summary: `Creates or updates a ${singular}`,
        description: `A ${singular}: ${kind.summary}.`,
        tags,
        params: paramsOf(kind, nameParamsSchema),
        body: kind.schema,
        response: { 200: outcomeSchema },
      },
      config: {
        permission: kind.permissions.write,
        errors: [
          'impossible',
          'limit_reached',
          'conflict',
          'other_application',
          'needs_consent',
          ...(kind === definitionKind ? (['schema_conflict'] as const) : []),
        ],
      },
    },
    (request) => putResource(kind, request),
  );

  if (kind === userKind) return; // see tokens.ts
  api.delete(
    `/v1/${plural}/:name`,
    {
      schema: {
        operationId: `delete${kind.kind}`,
        summary: `Deletes a ${singular}`,
        tags,
        params: paramsOf(kind, isAssigned ? readParamsSchema : nameParamsSchema),
        response: { 200: outcomeSchema },
      },
      config: {
        permission: kind.permissions.write,
        errors: ['not_found', 'conflict', 'other_application'],
      },
    },
    (request) => {
      const { name } = request.params;
      const key = request.backend.serviceNames.ofKind(kind)?.ownKeyOf(name) ?? name;
      return submit(request, kind.deleteRequest(key));
    },
  );
}

type NamedRequest = FastifyRequest & { readonly params: { readonly name: string } };

export function listResources(
  kind: ResourceKind,
  { backend, query }: FastifyRequest & { readonly query: z.output<typeof listQuerySchema> },
  reply: FastifyReply,
  context: RouteContext,
) {
  // An empty list would suggest that there are none of a kind that no namespace owns.
  if (scopeOfResource(kind, DEFAULT_NAMESPACE) === undefined)
    backend.require(kind.permissions.read);
  const isWanted = (name: string) =>
    query.namespace === undefined || scopeOfResource(kind, name)?.namespace === query.namespace;
  const chosen = pageOf(narrow(backend.listings.resources(kind), isWanted), query);
  const viewOf = (name: string) => {
    const view = chosen.viewOf(name);
    return view && query.brief && kind.briefView ? kind.briefView(view) : view;
  };
  return sendList(context, reply, viewsOf({ ...chosen, viewOf }), { next: chosen.next });
}

export function getResource(kind: ResourceKind, { backend, params: { name } }: NamedRequest) {
  const key = backend.serviceNames.ofKind(kind)?.keyOf(name) ?? name;
  const view = backend.resource(kind, key);
  if (view === null) throw new CodedError('not_found', `${kind.singular} ${name}`);
  return view;
}

export async function putResource(kind: ResourceKind, request: NamedRequest) {
  const resolved = resolveNames(request.body as Resource, namespaceOf(request.params.name));
  if (!resolved.ok) {
    const details = resolved.error.map(({ field, message }) => ({ field, message }));
    throw new CodedError('invalid_manifest', '', details);
  }
  const { metadata } = resolved.value;
  if (metadata.name !== request.params.name)
    throw invalid('metadata.name', `is ${metadata.name}, but the path says ${request.params.name}`);
  const { spec } = await request.backend.expand(resolved.value);
  const declaration = request.backend.seal(kind, { ...metadata, spec });
  const change = { ...readIntent([resolved.value]), parts: [kind.applyRequest(declaration)] };
  return showOutcome(request, await request.backend.submitChange(change, idempotencyKey(request)));
}

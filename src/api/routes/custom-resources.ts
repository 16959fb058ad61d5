/** The routes of all custom kinds. The permission depends on the kind in the path. */

import type { FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { permissionsOfKind } from '../../core/access/kind-permissions.ts';
import { customKind } from '../../core/kinds/custom/kind.ts';
import {
  type CustomView,
  customSchema,
  customViewSchema,
  kindNameSchema,
  kindSummarySchema,
  statusUpdateSchema,
} from '../../core/kinds/custom/schema.ts';
import { fullNameSchema } from '../../core/model/names.ts';
import { type Api, type RouteContext, submit } from '../context.ts';
import { invalid } from '../errors.ts';
import { PAGES_DESCRIPTION } from '../lists.ts';
import { list, outcomeSchema, page } from '../schemas.ts';
import { getResource, listQuerySchema, listResources, putResource } from './resources.ts';

const tags = ['resources'];
const params = z.strictObject({ kind: kindNameSchema, name: fullNameSchema });
const written = { tags, params, response: { 200: outcomeSchema } };

/** Throws unless the kind is registered, and the user has the permission in some namespace. */
function kindIn(
  request: Pick<FastifyRequest, 'backend'> & { readonly params: { readonly kind: string } },
  action: 'read' | 'write' | 'status',
) {
  const { kind } = request.params;
  request.backend.requireCustomKind(kind, permissionsOfKind(kind)[action]);
  return customKind(kind);
}

export function customResourceRoutes(api: Api, context: RouteContext): void {
  readRoutes(api, context);
  writeRoutes(api);
}

function readRoutes(api: Api, context: RouteContext): void {
  api.get(
    '/v1/resources',
    {
      schema: {
        operationId: 'listUsableKinds',
        summary: 'Lists the custom kinds that the caller may see or use',
        tags,
        response: { 200: list(kindSummarySchema) },
      },
      config: { permission: 'any' },
    },
    ({ backend }) => ({ items: backend.customKinds() }),
  );
  api.get(
    '/v1/resources/:kind',
    {
      schema: {
        operationId: 'listCustomResources',
        summary: 'Lists the resources of a custom kind. Needs KIND.read',
        description: PAGES_DESCRIPTION,
        tags,
        params: z.pick(params, { kind: true }),
        querystring: listQuerySchema,
        response: { 200: page(customViewSchema) },
      },
      config: { permission: 'any', errors: ['unknown_kind'] },
    },
    (request, reply) => listResources(kindIn(request, 'read'), request, reply, context),
  );
  api.get(
    '/v1/resources/:kind/:name',
    {
      schema: {
        operationId: 'getCustomResource',
        summary: 'Returns a resource of a custom kind. Needs KIND.read',
        tags,
        params,
        response: { 200: customViewSchema },
      },
      config: { permission: 'any', errors: ['unknown_kind', 'not_found'] },
    },
    // The cast is safe, because every custom kind has this view.
    (request) => getResource(kindIn(request, 'read'), request) as CustomView,
  );
}

function writeRoutes(api: Api): void {
  api.put(
    '/v1/resources/:kind/:name',
    {
      schema: {
        operationId: 'putCustomResource',
        summary: 'Creates or updates a resource of a custom kind. Needs KIND.write',
        body: customSchema,
        ...written,
      },
      config: {
        permission: 'any',
        errors: ['unknown_kind', 'invalid_manifest', 'limit_reached', 'conflict'],
      },
    },
    (request) => {
      const kind = kindIn(request, 'write');
      if (request.body.kind !== kind.kind)
        throw invalid('kind', `is ${request.body.kind}, but the path says ${kind.kind}`);
      return putResource(kind, request);
    },
  );
  api.delete(
    '/v1/resources/:kind/:name',
    {
      schema: {
        operationId: 'deleteCustomResource',
        summary: 'Deletes a resource of a custom kind. Needs KIND.write',
        ...written,
      },
      config: { permission: 'any', errors: ['unknown_kind', 'not_found'] },
    },
    (request) => submit(request, kindIn(request, 'write').deleteRequest(request.params.name)),
  );
  api.put(
    '/v1/resources/:kind/:name/status',
    {
      schema: {
        operationId: 'putCustomStatus',
        summary: 'Replaces the status of a resource of a custom kind. Needs KIND.status',
        body: statusUpdateSchema,
        ...written,
      },
      config: { permission: 'any', errors: ['unknown_kind', 'not_found', 'conflict'] },
    },
    (request) => {
      const [{ kind }, { name }] = [kindIn(request, 'status'), request.params];
      return submit(request, { type: 'writeStatus', kind, name, ...request.body });
    },
  );
}

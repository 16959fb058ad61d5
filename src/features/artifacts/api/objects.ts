/** The routes for objects: named, mutable values whose contents are blobs (blobs.ts). */

import type { FastifyRequest } from 'fastify';
import { type Api, type RouteContext, submit } from '../../../api/context.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { list, outcomeSchema } from '../../../api/schemas.ts';
import { DEFAULT_NAMESPACE, fullKey } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { type ObjectView, objectViewSchema } from '../../../core/model/object.ts';
import type { RequestOutcome } from '../../../core/model/requests.ts';
import type { ArtifactRouteComponents } from './components.ts';
import {
  childObjectQuerySchema,
  deleteObjectsQuerySchema,
  objectParamsSchema,
  objectsQuerySchema,
  setObjectsBodySchema,
} from './schemas.ts';

const tags = ['objects'];
export const OBJECTS_PAGE = 1_000;

export function objectRoutes(
  api: Api,
  context: RouteContext,
  components: ArtifactRouteComponents,
): void {
  readRoutes(api, components);
  writeRoutes(api);
  childRoute(api, context, components);
}

function readRoutes(api: Api, components: ArtifactRouteComponents): void {
  api.get(
    '/v1/objects',
    {
      schema: {
        operationId: 'listObjects',
        summary: 'Lists objects in alphabetical order',
        description: `At most ${OBJECTS_PAGE}. The next page begins after the last key: \`?after=KEY\`. In a pattern, \`*\` stands for any characters.`,
        tags,
        querystring: objectsQuerySchema,
        response: { 200: list(objectViewSchema) },
      },
      config: { permission: 'objects.read' },
    },
    ({ backend, query: { after, pattern } }) => ({
      items: components.objectsOf(backend).matching(pattern, after).slice(0, OBJECTS_PAGE),
    }),
  );

  api.get(
    '/v1/objects/:key',
    {
      schema: {
        operationId: 'getObject',
        summary: 'Returns the version, the size and the hash of an object',
        description:
          'A cluster also returns objects of its parent, and its cached copy while the parent is offline.',
        tags,
        params: objectParamsSchema,
        response: { 200: objectViewSchema },
      },
      config: { permission: 'objects.read', errors: ['not_found', 'unavailable'] },
    },
    (request) => objectOf(components, request, request.params.key),
  );
}

function writeRoutes(api: Api): void {
  api.post(
    '/v1/objects',
    {
      schema: {
        operationId: 'setObjects',
        summary: 'Sets objects atomically; their contents must already be uploaded',
        tags,
        body: setObjectsBodySchema,
        response: { 200: outcomeSchema },
      },
      config: {
        permission: 'objects.write',
        isFrequent: true,
        errors: ['conflict', 'limit_reached', 'artifact_missing'],
      },
    },
    (request): Promise<RequestOutcome> => {
      // Normalise the keys, because `default:a` and `a` name the same object.
      const objects = request.body.objects.map((one) => ({
        ...one,
        key: fullKey(one.key, DEFAULT_NAMESPACE),
      }));
      return submit(request, { type: 'setObjects', objects });
    },
  );

  api.delete(
    '/v1/objects',
    {
      schema: {
        operationId: 'deleteObjects',
        summary: 'Deletes all objects that match a pattern',
        tags,
        querystring: deleteObjectsQuerySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'objects.write', isFrequent: true, errors: ['not_found'] },
    },
    (request): Promise<RequestOutcome> =>
      submit(request, { type: 'deleteObjects', pattern: request.query.pattern }),
  );
}

function childRoute(
  api: Api,
  { admission }: RouteContext,
  { blobs, objectsOf }: ArtifactRouteComponents,
): void {
  if (!admission) return;
  api.get(
    '/v1/children/objects/:key',
    {
      onRequest: async (request) => {
        const peer = authenticatedPeer(request, admission);
        blobs.checkChild(peer);
        // A node does not need this route, because it gets the objects of its tasks with their
        // leases.
        if (peer.kind !== 'cluster')
          throw new CodedError('certificate_refused', 'only clusters can read objects');
      },
      schema: {
        operationId: 'getObjectAsChild',
        summary:
          "Returns an object's version, size and hash to a cluster whose workloads use it, or if it is shared with sites",
        tags,
        params: objectParamsSchema,
        querystring: childObjectQuerySchema,
        response: { 200: objectViewSchema },
      },
      config: {
        access: 'certificate',
        errors: ['not_found', 'unavailable', 'certificate_refused', 'not_a_member'],
      },
    },
    async (request) => {
      const { key } = request.params;
      const object = objectsOf(request.backend).get(key) ?? (await blobs.parentObject(key));
      const { name } = authenticatedPeer(request, admission);
      if (object && blobs.childReads.allowObject(name, object))
        return checkExpiry(object, request.query);
      throw new CodedError('not_found', `object ${key}`);
    },
  );
}

/**
 * A child of an earlier version would keep its copy forever, so it gets no object that expires.
 * `not_found` also makes it remove its copy of an earlier version of the object.
 */
export function checkExpiry(
  object: ObjectView,
  { expires }: { readonly expires?: string | undefined },
): ObjectView {
  if (expires || object.expiresInMs === undefined) return object;
  throw new CodedError(
    'not_found',
    `object ${object.key} has a time to live; upgrade this machine to read it`,
  );
}

/**
 * Looks up an object here, and then at the parent. The parent does not say at which level an object
 * was declared, so it is asked only for users who may read all namespaces. Rejects with
 * `not_found` or `unavailable`.
 */
async function objectOf(
  { access, blobs, objectsOf }: ArtifactRouteComponents,
  { backend }: FastifyRequest,
  key: string,
): Promise<ObjectView> {
  const asksParent = backend.may('objects.read');
  const object = objectsOf(backend).get(key) ?? (asksParent ? await blobs.parentObject(key) : null);
  if (!object) throw new CodedError('not_found', `object ${key}`);
  access.allow(backend.principal, object.sha256); // spares the download a search
  return object;
}

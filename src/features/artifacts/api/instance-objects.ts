/**
 * The routes through which a node accesses objects for its instances and tasks
 * (src/features/artifacts/node/object-server.ts). An instance can access only the objects that its
 * spec names.
 */

import type { FastifyRequest } from 'fastify';
import { type Api, type JoinService, submit } from '../../../api/context.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { instanceParamsSchema, list, outcomeSchema } from '../../../api/schemas.ts';
import type { ProgramObjects } from '../../../core/access/program-objects.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { type ObjectView, objectViewSchema } from '../../../core/model/object.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import type { ArtifactRouteComponents, BlobService } from './components.ts';
import { checkExpiry, OBJECTS_PAGE } from './objects.ts';
import {
  childObjectQuerySchema,
  instanceObjectBodySchema,
  instanceObjectParamsSchema,
  objectsQuerySchema,
} from './schemas.ts';

const tags = ['objects'];
const errors = ['certificate_refused', 'not_a_member', 'not_found', 'object_not_allowed'] as const;
const config = { access: 'certificate', errors } as const;
const PATH = '/v1/children/instances/:id/objects';

/** Authenticates the requesting node, and then checks what its instance may do. */
class ObjectAccess {
  readonly #admission: Pick<JoinService, 'peerOf'>;
  readonly #blobs: BlobService;
  readonly #objectsOf: ArtifactRouteComponents['objectsOf'];

  constructor(
    admission: Pick<JoinService, 'peerOf'>,
    { blobs, objectsOf }: ArtifactRouteComponents,
  ) {
    this.#admission = admission;
    this.#blobs = blobs;
    this.#objectsOf = objectsOf;
  }

  readonly onRequest = async (request: FastifyRequest): Promise<void> => {
    const peer = authenticatedPeer(request, this.#admission);
    this.#blobs.checkChild(peer);
    // Programs in a cluster list and write the objects of that cluster, never those of its parent.
    if (peer.kind !== 'node')
      throw new CodedError(
        'certificate_refused',
        'only a node can access objects on behalf of an instance',
      );
  };

  nodeOf(request: FastifyRequest): string {
    return authenticatedPeer(request, this.#admission).name;
  }

  usesOf(request: FastifyRequest): ProgramObjects {
    const { id } = request.params as { readonly id: string };
    return this.#blobs.objectUsesOf(this.nodeOf(request), id);
  }

  /** Returns the key under which the object is stored. Throws `object_not_allowed`. */
  check(request: FastifyRequest, access: 'read' | 'write'): string {
    const { id, key } = request.params as { readonly id: string; readonly key: string };
    const objects = this.usesOf(request);
    if (!objects.mayAsk(key, access === 'write'))
      throw new CodedError('object_not_allowed', `${id} tried to ${access} ${key}`);
    return objects.storedKey(key);
  }

  /**
   * Looks up the requested object. Rejects with `not_found` if it does not exist, and also if it
   * exists but is not shared.
   */
  async read(request: FastifyRequest): Promise<ObjectView> {
    const { backend } = request;
    const key = this.check(request, 'read');
    const objects = this.usesOf(request);
    const found =
      this.#objectsOf(backend).get(key) ??
      (objects.readsAbove ? await this.#blobs.parentObject(key) : null);
    const shown = found && objects.show(found);
    if (!shown) throw new CodedError('not_found', `object ${key}`);
    this.#blobs.childReads.allowObject(this.nodeOf(request), found);
    return shown;
  }
}

export function instanceObjectRoutes(
  api: Api,
  admission: Pick<JoinService, 'peerOf'>,
  components: ArtifactRouteComponents,
): void {
  const access = new ObjectAccess(admission, components);
  readRoutes(api, access, components);
  writeRoutes(api, access, components.blobs);
}

function readRoutes(api: Api, access: ObjectAccess, { objectsOf }: ArtifactRouteComponents): void {
  const { onRequest } = access;
  api.get(
    PATH,
    {
      onRequest,
      schema: {
        operationId: 'listInstanceObjects',
        summary: 'Lists the objects that an instance of the calling node may read',
        tags,
        params: instanceParamsSchema,
        querystring: objectsQuerySchema,
        response: { 200: list(objectViewSchema) },
      },
      config,
    },
    (request) => {
      const { after, pattern } = request.query;
      const objects = access.usesOf(request);
      const found = objectsOf(request.backend).matching(
        objects.storedKey(pattern),
        after && objects.storedKey(after),
      );
      return {
        items: found.flatMap((object) => objects.show(object) ?? []).slice(0, OBJECTS_PAGE),
      };
    },
  );

  api.get(
    `${PATH}/:key`,
    {
      onRequest,
      schema: {
        operationId: 'getInstanceObject',
        summary: 'Returns the version, the size and the hash of such an object',
        tags,
        params: instanceObjectParamsSchema,
        querystring: childObjectQuerySchema,
        response: { 200: objectViewSchema },
      },
      config: { access: 'certificate', errors: [...errors, 'unavailable'] },
    },
    async (request) => checkExpiry(await access.read(request), request.query),
  );
}

function writeRoutes(api: Api, access: ObjectAccess, blobs: BlobService): void {
  const { onRequest } = access;
  api.put(
    `${PATH}/:key`,
    {
      onRequest,
      schema: {
        operationId: 'setInstanceObject',
        summary: 'Sets an object for an instance; the contents are fetched from the calling node',
        tags,
        params: instanceObjectParamsSchema,
        body: instanceObjectBodySchema,
        response: { 200: objectViewSchema },
      },
      config: {
        access: 'certificate',
        errors: [...errors, 'artifact_missing', 'conflict', 'disk_full', 'limit_reached'],
      },
    },
    async (request) => {
      const key = access.check(request, 'write');
      await blobs.obtainFrom(access.nodeOf(request), blobOf(request.body));
      await submit(request, { type: 'setObjects', objects: [{ key, ...request.body }] });
      return access.read(request);
    },
  );

  api.delete(
    `${PATH}/:key`,
    {
      onRequest,
      schema: {
        operationId: 'deleteInstanceObject',
        summary: 'Deletes an object for an instance',
        tags,
        params: instanceObjectParamsSchema,
        response: { 200: outcomeSchema },
      },
      config,
    },
    (request) => {
      const pattern = access.check(request, 'write');
      return submit(request, { type: 'deleteObjects', pattern });
    },
  );
}

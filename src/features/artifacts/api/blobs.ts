/**
 * The contents of artifacts, by their hash. Users upload and download them at the leader. Children
 * and other replicas authenticate with their certificates, and any replica serves them.
 */

import { Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { invalid, refusalError } from '../../../api/errors.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { emptySchema } from '../../../api/schemas.ts';
import { sendStream } from '../../../api/streams.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { ArtifactRouteComponents, BlobService } from './components.ts';
import {
  blobParamsSchema,
  blobProgressSchema,
  blobQuerySchema,
  blobsBodySchema,
  childBlobQuerySchema,
  pieceQuerySchema,
} from './schemas.ts';

const tags = ['artifacts'];
const errors = ['artifact_missing', 'artifact_damaged', 'disk_full'] as const;
/** The content type of a piece in a request, and of a response. */
const PIECE_TYPE = 'application/octet-stream';

export function blobRoutes(
  api: Api,
  context: RouteContext,
  components: ArtifactRouteComponents,
): void {
  // Pieces have the same size limit as any other body.
  api.addContentTypeParser(PIECE_TYPE, { parseAs: 'buffer' }, (_request, body, done) =>
    done(null, body),
  );
  userRoutes(api, context, components);
  childRoute(api, context, components);
  replicaRoutes(api, context, components.blobs);
}

function userRoutes(
  api: Api,
  context: RouteContext,
  { access, blobs }: ArtifactRouteComponents,
): void {
  api.put(
    '/v1/blobs/:sha256',
    {
      schema: {
        operationId: 'putBlob',
        summary: 'Uploads a chunk of an artifact file, and returns how much has been received',
        description: `The body has the type ${PIECE_TYPE}. \`bytes\` is the size of the whole file, and \`from\` the position of the chunk. A chunk that does not start at the end of the received data is ignored.`,
        tags,
        params: blobParamsSchema,
        querystring: pieceQuerySchema,
        response: { 200: blobProgressSchema },
      },
      config: {
        permission: 'objects.write',
        isFrequent: true,
        errors: [...errors, 'too_large', 'too_slow', 'quota_exceeded', 'limit_reached'],
      },
    },
    async (request) => {
      const piece = request.body ?? Buffer.alloc(0);
      if (!Buffer.isBuffer(piece)) throw invalid('Content-Type', `expected ${PIECE_TYPE}`);
      const { blob, from } = wanted(request);
      const bytes = request.query.encoding ? inflate(piece) : piece;
      return { received: await access.receive(request.backend, blob, from, bytes) };
    },
  );

  api.get(
    '/v1/blobs/:sha256',
    {
      schema: {
        operationId: 'getBlob',
        summary: 'Returns a file of an artifact, starting at an offset',
        tags,
        params: blobParamsSchema,
        querystring: blobQuerySchema,
        produces: [PIECE_TYPE],
      },
      config: { permission: 'objects.read', errors },
    },
    async (request, reply) => {
      const signal = context.streams.enter(reply);
      const { blob, from } = wanted(request);
      const refusal = await access.refuse(request.backend, [blob]);
      if (refusal) throw refusalError(refusal);
      await send(reply, await blobs.read(blob, from), signal);
    },
  );
}

function inflate(piece: Buffer): Buffer {
  try {
    return gunzipSync(piece, { maxOutputLength: limits.blobPieceBytes });
  } catch {
    throw invalid('body', `expected gzip of at most ${limits.blobPieceBytes} bytes`);
  }
}

function childRoute(api: Api, context: RouteContext, components: ArtifactRouteComponents): void {
  const { blobs, pace } = components;
  const { admission } = context;
  if (!admission) return;
  api.get(
    '/v1/children/blobs/:sha256',
    {
      onRequest: async (request) => blobs.checkChild(authenticatedPeer(request, admission)),
      schema: {
        operationId: 'getBlobAsChild',
        summary: 'Returns a file of an artifact to a node or a cluster whose workloads need it',
        description: 'With `bases`, the response is a compressed delta against those files.',
        tags,
        params: blobParamsSchema,
        querystring: childBlobQuerySchema,
        produces: [PIECE_TYPE],
      },
      config: { access: 'certificate', errors: [...errors, 'certificate_refused', 'not_a_member'] },
    },
    async (request, reply) => {
      const { signal } = callSignal(reply, context.clock);
      const { blob, from } = wanted(request);
      const { name } = authenticatedPeer(request, admission);
      // Throw the same error as for a missing blob, so that a child cannot probe for files.
      if (!(await blobs.childReads.mayRead(name, blob.sha256)))
        throw new CodedError('artifact_missing', `blob ${blob.sha256}`);
      const { patch, patchFrom, verify } = request.query;
      const bases = request.query.bases?.split(',').filter((hash) => hash !== '');
      const delta = bases && { bases, patch, patchFrom, verify: verify !== undefined };
      const chunks = delta ? blobs.readDelta(blob, from, delta, name) : blobs.read(blob, from);
      await send(reply, pace(name, await chunks), signal);
    },
  );
}

function replicaRoutes(api: Api, context: RouteContext, blobs: BlobService): void {
  const { replicas } = context;
  if (!replicas) return;
  const onRequest = async (request: FastifyRequest) =>
    replicas.checkMember(authenticatedPeer(request, replicas));
  const config = {
    access: 'certificate',
    errors: [...errors, 'certificate_refused', 'not_a_member'],
  } as const;

  api.get(
    '/v1/replicas/blobs/:sha256',
    {
      onRequest,
      schema: {
        operationId: 'getBlobAsReplica',
        summary: 'Returns a file of an artifact to another replica, if this one has all of it',
        tags,
        params: blobParamsSchema,
        querystring: blobQuerySchema,
        produces: [PIECE_TYPE],
      },
      config,
    },
    async (request, reply) => {
      const { signal } = callSignal(reply, context.clock);
      const { blob, from } = wanted(request);
      await send(reply, await blobs.readOwn(blob, from), signal);
    },
  );

  api.post(
    '/v1/replicas/blobs',
    {
      onRequest,
      schema: {
        operationId: 'copyBlobs',
        summary: 'Copies files from the other replicas, and responds when they are on disk',
        tags,
        body: blobsBodySchema,
        response: { 200: emptySchema },
      },
      config,
    },
    async (request) => {
      for (const blob of request.body.blobs) await blobs.obtain(blob, { isUpload: true });
      return {};
    },
  );
}

function wanted({ params, query }: FastifyRequest): {
  readonly blob: BlobReference;
  readonly from: number;
} {
  const { sha256 } = params as { readonly sha256: string };
  const { bytes, from } = query as { readonly bytes: number; readonly from: number };
  return { blob: { sha256, bytes, folder: false }, from };
}

function send(
  reply: FastifyReply,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const headers = { 'content-type': PIECE_TYPE };
  return sendStream(reply, 200, headers, Readable.from(bytes, { objectMode: false }), signal);
}

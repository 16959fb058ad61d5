/** The route on which children reach the backup store, and the routes for its administrators. */
import { setMaxListeners } from 'node:events';
import { Readable } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { type Api, callSignal, type RouteContext } from '../../../../api/context.ts';
import { invalid, refusalError } from '../../../../api/errors.ts';
import type { ApiFeature } from '../../../../api/feature.ts';
import { authenticatedPeer } from '../../../../api/membership.ts';
import { sendStream } from '../../../../api/streams.ts';
import { PERMISSIONS } from '../../../../core/access/permissions.ts';
import { scopeOfVolume } from '../../../../core/access/scopes.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { ChildPeer } from '../../../../core/model/messages/membership.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import { COPY_CONTENT_TYPE, COPY_PATH, idPrefixSchema } from '../../core/copies/messages.ts';
import {
  backupKeySchema,
  FORGET_PATH,
  type ForgetRequest,
  type ForgottenCopy,
  forgottenSchema,
  KEY_PATH,
} from '../../core/copies/schema.ts';
import { applicationNameSchema, treePathSchema } from '../../core/snapshot.ts';

const tags = ['volumes'];

interface CopyApiComponents {
  /** Throws `not_a_member` unless the certificate belongs to a current child. */
  checkMember(peer: ChildPeer): void;
  serve(peer: ChildPeer, frame: Buffer, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>>;
  keyOf(site: string): string | Promise<string>;
  forget(
    request: ForgetRequest,
    audit: (id: string) => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<ForgottenCopy>;
}

export function createCopyApi(copies: CopyApiComponents): ApiFeature {
  return {
    addRoutes(api, context) {
      userRoutes(api, context, copies);
      childRoute(api, context, copies);
    },
  };
}

function userRoutes(api: Api, context: RouteContext, copies: CopyApiComponents): void {
  api.post(
    KEY_PATH,
    {
      schema: {
        operationId: 'revealBackupKey',
        summary: "Returns a site's backup key to a user who has all permissions",
        tags,
        body: z.strictObject({ site: treePathSchema }),
        response: { 200: backupKeySchema },
      },
      config: { permission: 'system.write', errors: ['conflict'] },
    },
    async (request) => {
      // The key opens the data of all namespaces, including host folders.
      for (const permission of PERMISSIONS) request.backend.require(permission);
      const { site } = request.body;
      const key = await copies.keyOf(site);
      await audit(request, 'reveal-key', site === '' ? {} : { site });
      return { key };
    },
  );

  api.post(
    FORGET_PATH,
    {
      schema: {
        operationId: 'forgetBackupCopy',
        summary: "Deletes the copies of a snapshot in this orchestrator's store and on its nodes",
        tags,
        body: z.strictObject({
          application: applicationNameSchema,
          id: idPrefixSchema,
          site: z.optional(treePathSchema),
        }),
        response: { 200: forgottenSchema },
      },
      config: {
        permission: 'system.write',
        errors: ['not_found', 'conflict', 'unreachable', 'backup_store_refused'],
      },
    },
    (request, reply) => {
      const { application } = request.body;
      request.backend.require('services.write', scopeOfVolume(application));
      const record = (snapshot: string) => audit(request, 'forget', { application, snapshot });
      return copies.forget(request.body, record, signalOf(reply, context));
    },
  );
}

/** Ignores the idempotency key, with which a second action could reuse the first one's record. */
async function audit(
  { backend }: FastifyRequest,
  action: string,
  details: Record<string, string>,
): Promise<void> {
  const outcome = await backend.submit(
    { type: 'recordAction', action, subject: 'backupstore/default', details },
    undefined,
  );
  if (!outcome.ok) throw refusalError(outcome.error);
}

function signalOf(reply: FastifyReply, { clock }: RouteContext): AbortSignal {
  const { signal } = callSignal(reply, clock);
  setMaxListeners(0, signal); // one for each peer that is asked
  return signal;
}

function childRoute(api: Api, context: RouteContext, copies: CopyApiComponents): void {
  const { admission } = context;
  if (!admission) return;
  const memberOf = (request: FastifyRequest) => {
    const peer = authenticatedPeer(request, admission);
    copies.checkMember(peer);
    return peer;
  };
  const pending = new Map<string, number>();
  const count = (child: string, change: number) => {
    const requests = (pending.get(child) ?? 0) + change;
    if (requests > copyLimits.copyRequestsPerChild)
      throw new CodedError('rate_limited', `${child} has too many backup transfers`);
    if (requests === 0) pending.delete(child);
    else pending.set(child, requests);
  };
  api.addContentTypeParser(COPY_CONTENT_TYPE, { parseAs: 'buffer' }, (_request, body, done) =>
    done(null, body),
  );
  api.post(
    COPY_PATH,
    {
      onRequest: async (request) => void memberOf(request),
      schema: {
        operationId: 'exchangeBackupCopies',
        summary: 'Adds to or reads the backups of the calling node or site',
        tags,
        produces: [COPY_CONTENT_TYPE],
      },
      config: {
        access: 'certificate',
        checksSenderFirst: true,
        errors: [
          'certificate_refused',
          'not_a_member',
          'forbidden',
          'not_found',
          'conflict',
          'unreachable',
          'snapshot_damaged',
          'backup_allowance_used',
          'backup_store_full',
          'backup_store_refused',
          'wrong_backup_key',
          'no_backup_peer',
        ],
      },
    },
    async (request, reply) => {
      if (!Buffer.isBuffer(request.body))
        throw invalid('Content-Type', `expected ${COPY_CONTENT_TYPE}`);
      const peer = memberOf(request);
      const signal = signalOf(reply, context);
      count(peer.name, 1);
      try {
        const frame = Readable.from(await copies.serve(peer, request.body, signal), {
          objectMode: false,
        });
        await sendStream(reply, 200, { 'content-type': COPY_CONTENT_TYPE }, frame, signal);
      } finally {
        count(peer.name, -1);
      }
    },
  );
}

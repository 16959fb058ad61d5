/** The routes that back up an orchestrator, and that review and accept its restore. */

import { Readable } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { type Api, type RouteContext, submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { outcomeSchema } from '../../../api/schemas.ts';
import { sendStream } from '../../../api/streams.ts';
import { PERMISSIONS } from '../../../core/access/permissions.ts';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { keyIdOf } from '../../../core/model/messages/membership.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import {
  type BackupChunk,
  backupChunkSchema,
  CALL_KEEP_BACKUP,
  keptBackupSchema,
} from '../core/member-copies.ts';
import type { ReviewResult } from '../core/review.ts';
import {
  backupSettingsSchema,
  backupStatusSchema,
  heldNamesSchema,
  MISSING_IMAGES_HEADER,
  type OrchestratorBackupStatus,
  restoreReviewSchema,
  type StoredBackups,
  storedBackupsSchema,
} from '../core/schema.ts';

interface BackupDownload {
  readonly file: AsyncIterable<Uint8Array>;
  readonly missingImages?: readonly string[];
}

interface RecoveryApiComponents {
  readonly status: () => OrchestratorBackupStatus;
  readonly createBackup: () => Promise<BackupDownload>;
  readonly keepForParent: (chunk: BackupChunk) => Promise<{ isKept: boolean }>;
  readonly archives: {
    list(site: string): Promise<StoredBackups>;
    read(site: string, name: string): Promise<AsyncIterable<Uint8Array>>;
  };
  readonly review: (names: readonly string[]) => ReviewResult;
  /** The names of the held members. */
  readonly held: () => string[];
}

const tags = ['system'];
const description = 'Needs every permission.';
const config = { permission: 'system.write', errors: ['not_found', 'conflict'] } as const;
/** The names of members, separated by commas. */
const on = z.optional(boundedString(4_096));

export function createRecoveryApi(components: RecoveryApiComponents): ApiFeature {
  return {
    addRoutes(api, context) {
      backupRoutes(api, context, components);
      storeRoutes(api, context, components);
      reviewRoutes(api, components);
      acceptanceRoutes(api, components);
    },
  };
}

function backupRoutes(
  api: Api,
  context: RouteContext,
  { createBackup, keepForParent, status }: RecoveryApiComponents,
): void {
  api.get(
    '/v1/backup',
    {
      schema: {
        operationId: 'getOrchestratorBackup',
        summary: "Shows the settings of the orchestrator's backups, and whether they protect it",
        tags,
        response: { 200: backupStatusSchema },
      },
      config: { permission: 'system.read' },
    },
    () => status(),
  );
  api.put(
    '/v1/backup',
    {
      schema: {
        operationId: 'configureOrchestratorBackup',
        summary: 'Sets the public recovery key and the schedule',
        description,
        tags,
        body: backupSettingsSchema,
        response: { 200: outcomeSchema },
      },
      config,
    },
    (request) => submit(request, { type: 'configureBackup', settings: request.body }),
  );
  api.post(
    '/v1/backup/file',
    {
      schema: {
        operationId: 'downloadOrchestratorBackup',
        summary: 'Streams a new backup, encrypted to the recovery key',
        description,
        tags,
      },
      config,
    },
    (_request, reply) => sendBackup(context, reply, null, createBackup),
  );
  api.post(
    CALL_KEEP_BACKUP.path,
    {
      schema: {
        operationId: 'keepParentBackup',
        summary: "Stores a part of the parent's encrypted backup, or confirms that it is stored",
        description,
        tags,
        body: backupChunkSchema,
        response: { 200: keptBackupSchema },
      },
      config,
    },
    ({ backend, body }) => {
      for (const permission of PERMISSIONS) backend.require(permission);
      return keepForParent(body);
    },
  );
}

function storeRoutes(api: Api, context: RouteContext, { archives }: RecoveryApiComponents): void {
  /** The path of a site below this orchestrator, or empty for the orchestrator itself. */
  const site = z._default(boundedString(1_024), '');
  api.get(
    '/v1/backup/stored',
    {
      schema: {
        operationId: 'listOrchestratorBackups',
        summary: 'Lists the scheduled backups of this orchestrator or a site, oldest first',
        tags,
        querystring: z.object({ site }),
        response: { 200: storedBackupsSchema },
      },
      config: { permission: 'system.read' },
    },
    ({ query }) => archives.list(query.site),
  );
  api.post(
    '/v1/backup/stored/file',
    {
      schema: {
        operationId: 'fetchOrchestratorBackup',
        summary: 'Streams a scheduled backup, by default the latest',
        description,
        tags,
        body: z.strictObject({ site, name: z.optional(boundedString(200)) }),
      },
      config,
    },
    (request, reply) => {
      const { name, site } = request.body;
      return sendBackup(context, reply, { site }, async () => ({
        file: await archives.read(site, name ?? findLatest(await archives.list(site))),
      }));
    },
  );
}

/** An incomplete list may lack the latest backup, and restoring an older one would lose changes. */
function findLatest({ items, problems = [] }: StoredBackups): string {
  const name = items.at(-1)?.name;
  if (name === undefined) throw new CodedError('not_found', 'a backup in the backup store');
  if (problems.length === 0) return name;
  const details = problems.slice(0, limits.errorDetails).map((message) => ({ field: '', message }));
  throw new CodedError('conflict', `${name} may not be the latest backup`, details);
}

async function sendBackup(
  context: RouteContext,
  reply: FastifyReply,
  stored: { readonly site: string } | null,
  open: () => Promise<BackupDownload>,
): Promise<void> {
  const streaming = context.streams.enter(reply);
  // Without an idempotency key, so that every download has its own audit record.
  const outcome = await reply.request.backend.submit({ type: 'downloadBackup', stored });
  if (!outcome.ok) throw new CodedError(outcome.error.code, outcome.error.what);
  const { file, missingImages = [] } = await open();
  const headers = {
    'content-type': 'application/octet-stream',
    [MISSING_IMAGES_HEADER]: encodeURIComponent(missingImages.join(', ')),
  };
  await sendStream(reply, 200, headers, Readable.from(file), streaming);
}

function reviewRoutes(api: Api, components: RecoveryApiComponents): void {
  api.get(
    '/v1/restore',
    {
      schema: {
        operationId: 'reviewRestore',
        summary: 'Lists what accepting a restore would change',
        description,
        tags,
        querystring: z.object({ on }),
        response: { 200: restoreReviewSchema },
      },
      config,
    },
    (request) => reviewFor(request, components, request.query.on).view,
  );
  api.get(
    '/v1/restore/held',
    {
      schema: {
        operationId: 'listHeldMembers',
        summary: 'Lists the nodes and sites that are held after a restore',
        tags,
        response: { 200: heldNamesSchema },
      },
      config: { permission: 'nodes.read' },
    },
    () => ({ items: components.held() }),
  );
}

function acceptanceRoutes(api: Api, components: RecoveryApiComponents): void {
  api.post(
    '/v1/restore/accept',
    {
      schema: {
        operationId: 'acceptRestore',
        summary: 'Accepts the differences of the review with this code, and releases its members',
        description,
        tags,
        body: z.strictObject({ on, code: boundedString(64) }),
        response: { 200: heldNamesSchema },
      },
      config,
    },
    async (request) => {
      const { acceptance, view } = reviewFor(request, components, request.body.on);
      if (!acceptance || view.code !== request.body.code)
        throw new CodedError(
          'conflict',
          'the code does not match the current differences; run tendril restore diff again',
        );
      await submit(request, acceptance);
      return { items: acceptance.members.map(({ name }) => name) };
    },
  );
  api.post(
    '/v1/restore/admit',
    {
      schema: {
        operationId: 'admitUnknownMember',
        summary: 'Adds a machine that joined after the backup, as a held member',
        description,
        tags,
        body: z.strictObject({ name: nameSchema, key: z.optional(boundedString(64)) }),
        response: { 200: outcomeSchema },
      },
      config,
    },
    (request) => {
      const { key, name } = request.body;
      const [member, other] = reviewFor(request, components).view.unknownMembers.filter(
        (one) => one.name === name && (key === undefined || key === keyIdOf(one)),
      );
      if (!member)
        throw new CodedError('not_found', `${name} among the unknown machines that have connected`);
      if (other)
        throw new CodedError('conflict', `several machines are named ${name}; add the id of a key`);
      return submit(request, { type: 'admitUnknownMember', member });
    },
  );
}

/** A review covers all namespaces, tokens and members. */
function reviewFor(
  { backend }: FastifyRequest,
  { held, review }: RecoveryApiComponents,
  names?: string,
): ReviewResult {
  for (const permission of PERMISSIONS) backend.require(permission);
  const chosen = names?.split(',') ?? [];
  const missing = chosen.find((name) => !held().includes(name));
  if (missing !== undefined) throw new CodedError('not_found', `held node or site ${missing}`);
  return review(chosen);
}

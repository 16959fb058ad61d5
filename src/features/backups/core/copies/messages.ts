/**
 * The requests that travel from a node to a store, and their replies (ADR 0031). Each is small and
 * may be repeated, so the orchestrators in between keep no state.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../../core/base/length-checks.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { NodeCall } from '../../../../core/model/messages/node-call.ts';
import { COPY_DESTINATIONS } from '../../../../core/model/spec/volume.ts';
import { backupLimits } from '../limits.ts';
import {
  applicationNameSchema,
  listedSnapshotSchema,
  REPOSITORY_FILE,
  snapshotSchema,
  treePathSchema,
} from '../snapshot.ts';
import { ARCHIVES, isAnchor } from './layout.ts';
import { copyLimits } from './limits.ts';

export const COPY_PATH = '/v1/children/backups';
/** One line of JSON, followed by the message's data. */
export const COPY_CONTENT_TYPE = 'application/vnd.tendril.copy';

const hash = z.string().check(z.regex(/^[0-9a-f]{64}$/));
const amount = z.int().check(z.minimum(0));
const upTo = (max: number) => amount.check(z.maximum(max));
/** The id of a restic repository, or the name of an archive. */
const repository = z.string().check(z.regex(/^[a-zA-Z0-9][\w.-]{0,199}$/));
/** A place that keeps copies, with `../` for each level up: `../s3`, `folder` or `node box2`. */
const source = boundedString(200);
/** The `source` of a peer is this prefix, followed by the name of the node. */
export const PEER_SOURCE = 'node ';
export const idPrefixSchema = z
  .string()
  .check(z.regex(/^[0-9a-f]{8,64}$/, 'expected at least 8 characters of a snapshot id'));

const fileSchema = z
  .object({ path: z.string(), bytes: upTo(copyLimits.copyFileBytes), sha256: hash })
  .check(
    z.refine(
      ({ path, sha256 }) =>
        isAnchor(path) ||
        path === `lists/${sha256}` ||
        (REPOSITORY_FILE.test(path) && path.endsWith(sha256)),
      'is not a file of a repository',
    ),
  );
export type CopyFile = z.output<typeof fileSchema>;

/** A list leaves out the hashes that are part of a path. */
export const fileListSchema = z
  .array(
    z.pipe(
      z.pipe(
        z.object({ path: z.string(), bytes: z.number(), sha256: z.optional(z.string()) }),
        z.transform(({ bytes, path, sha256 }) => ({
          path,
          bytes,
          sha256: sha256 ?? path.slice(-64),
        })),
      ),
      fileSchema,
    ),
  )
  .check(maxItems(backupLimits.snapshotFiles));

const headerSchema = z.object({
  id: hash,
  repository,
  /** The file that lists all others. */
  list: z.object({ sha256: hash, bytes: upTo(copyLimits.copyListBytes) }),
  keep: snapshotSchema.shape.keep,
  /** An archive has no snapshot, and an empty password. */
  snapshot: z.optional(snapshotSchema),
  /** In plaintext between a node and the store's orchestrator, and encrypted beyond it. */
  password: boundedString(256),
});
export type CopyHeader = z.output<typeof headerSchema>;

export function listFileOf({ list }: Pick<CopyHeader, 'list'>): CopyFile {
  return { path: `lists/${list.sha256}`, ...list };
}

export const copyRecordSchema = z.object({
  copy: headerSchema,
  /** See `isAnchor`. */
  anchor: fileSchema,
  /** The order and the time of arrival, which a site cannot forge. */
  sequence: amount,
  storedAtMs: z.number(),
});
export type CopyRecord = z.output<typeof copyRecordSchema>;

const sender = {
  /** The path to the site that asks, and that site's name for the application. */
  site: treePathSchema,
  application: z.union([applicationNameSchema, z.literal(ARCHIVES)]),
};
const writer = { ...sender, to: z.enum(COPY_DESTINATIONS) };
/** With `scope`, the reader may also see the copies of all sites in that part of the tree. */
const reader = { ...sender, scope: z.optional(treePathSchema) };

export const copyRequestSchema = z.discriminatedUnion('type', [
  /** Records the copy if all of its files are there, and otherwise asks for the missing ones. */
  z.object({ type: z.literal('commit'), ...writer, copy: headerSchema }),
  z.object({
    type: z.literal('write'),
    ...writer,
    repository,
    file: fileSchema,
    offset: amount,
    /** For a default copy: what it still has to send, and the budget of the site's link. */
    allowance: z.optional(z.object({ leftBytes: amount, monthlyBudget: z.optional(amount) })),
  }),
  /** Verifies some files of a copy, starting at position `from` of its list. */
  z.object({ type: z.literal('check'), ...writer, id: hash, from: amount }),
  z.object({ type: z.literal('list'), ...reader }),
  z.object({
    type: z.literal('open'),
    ...reader,
    id: hash,
    skip: z.array(source).check(maxItems(64)),
  }),
  z.object({
    type: z.literal('read'),
    ...reader,
    id: hash,
    source,
    origin: treePathSchema,
    path: boundedString(100),
    offset: amount,
    bytes: upTo(copyLimits.copyChunkBytes).check(z.minimum(1)),
  }),
  /** With `origin`, only the copies of that site are deleted. */
  z.object({
    type: z.literal('forget'),
    ...sender,
    id: idPrefixSchema,
    isDryRun: z.boolean(),
    origin: z.optional(treePathSchema),
  }),
]);
export type CopyRequest = z.output<typeof copyRequestSchema>;

const archiveSchema = z.object({ name: repository, bytes: amount, storedAtMs: z.number() });
export type StoredArchive = z.output<typeof archiveSchema>;

/** How many orchestrators have passed the request on to their parent. */
const depth = z.optional(amount);

export const copyReplySchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('commit'),
    missing: z.array(z.object({ path: z.string(), received: amount })),
    depth,
  }),
  z.object({ type: z.literal('write'), isAccepted: z.boolean() }),
  z.object({ type: z.literal('check'), isIntact: z.boolean(), next: z.nullable(amount), depth }),
  z.object({
    type: z.literal('list'),
    items: z.array(listedSnapshotSchema).check(maxItems(backupLimits.listedSnapshots)),
    archives: z.array(archiveSchema),
    problems: z.array(z.string()),
  }),
  /** `origin` is the path from the store to the site that took the snapshot. */
  z.object({
    type: z.literal('open'),
    copy: headerSchema,
    source,
    origin: treePathSchema,
    isForeign: z.boolean(),
  }),
  z.object({ type: z.literal('read') }),
  /** `origins` are the sites that have one of these copies. */
  z.object({
    type: z.literal('forget'),
    ids: z.array(hash),
    origins: z._default(z.array(treePathSchema), () => []),
  }),
]);

interface WithData {
  /** The chunk in a `write` request, or in the reply to `read`. */
  readonly data?: Uint8Array | undefined;
}
type CopyOperation = CopyRequest['type'];
export type CopyCall<Type extends CopyOperation = CopyOperation> = Extract<
  CopyRequest,
  { type: Type }
> &
  WithData;
export type CopyReply<Type extends CopyOperation = CopyOperation> = Extract<
  z.output<typeof copyReplySchema>,
  { type: Type }
> &
  WithData;

export function expectReply<Type extends CopyOperation>(
  type: Type,
  reply: CopyReply,
): CopyReply<Type> {
  if (reply.type === type) return reply as CopyReply<Type>;
  throw new CodedError('unreachable', `the backup store sent a wrong reply to ${type}`);
}

/** Allows for a store that lists a large site, or passes a file on to S3, before it replies. */
export const COPY_TIMEOUT_MS = 120_000;
/** Shorter than the clients' timeouts, so that a user learns which store has not responded. */
export const LIST_COPIES_MS = 22_000;

const peerCallSchema = z.object({ frame: z.string(), retain: z.number(), siteQuota: z.number() });

/** Passes a request to the store on a node. The frames are in base64. */
export const CALL_PEER_STORE: NodeCall<z.output<typeof peerCallSchema>, { frame: string }> = {
  method: 'POST',
  path: '/v1/peer-copies',
  input: peerCallSchema,
  output: z.object({ frame: z.string() }),
  timeoutMs: COPY_TIMEOUT_MS,
};

/**
 * The calls that reach an application's data. Users and clusters get the same calls as routes of
 * the API, and each orchestrator translates `name` and `on` for the child that it chooses.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { FULL_NAME_SOURCE } from '../../../core/base/namespaces.ts';
import { ERRORS, type ErrorCode } from '../../../core/model/errors.ts';
import type { ByteStream, NodeCall } from '../../../core/model/messages/node-call.ts';
import { backupLimits } from './limits.ts';
import {
  applicationNameSchema,
  folderFields,
  listedSnapshotSchema,
  snapshotSchema,
  treePathSchema,
  volumeNameSchema,
} from './snapshot.ts';

const timeoutMs = 25_000;
const text = boundedString(limits.reasonLength);
const texts = z.array(text).check(maxItems(limits.errorDetails));
const path = boundedString(4_096).check(
  z.refine(
    (value) => !value.includes('\0') && !value.split('/').includes('..'),
    'expected a path inside the volume',
  ),
);

export const targetFields = {
  /** An application, a service, or a volume such as `db/data`. */
  name: boundedString(200).check(
    z.regex(
      new RegExp(`^${FULL_NAME_SOURCE}(?:\\.[1-9]\\d?)?(?:/[a-z0-9-]{1,63})?$`),
      'expected an application, a service, or a volume such as db/data',
    ),
  ),
  /** The site or node, if several have the data. */
  on: z.optional(treePathSchema),
};

/** The client chooses the id, so that repeating a request starts no second job. */
export const jobIdSchema = z.string().check(z.regex(/^[0-9a-f]{32}$/));

/** Replaces the data even if no snapshot of it can be taken first. */
const discardsCurrent = z.optional(z.boolean());
const snapshot = snapshotSchema.shape.id;

export const jobActionSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('snapshot') }),
  z.strictObject({ type: z.literal('verify'), snapshot }),
  z.strictObject({ type: z.literal('forget'), snapshot }),
  z.strictObject({
    type: z.literal('restore'),
    snapshot,
    allowsOtherSite: z.optional(z.boolean()),
    /** Keeps setuid bits, setgid bits and file capabilities in host folders. */
    keepsSetuid: z.optional(z.boolean()),
    discardsCurrent,
  }),
  /** Replaces one volume with the tar archive that the client sends. */
  z.strictObject({ type: z.literal('import'), discardsCurrent }),
  /** Copies `entry` of that archive to `path` in one volume, like cp(1). */
  z.strictObject({ type: z.literal('copy'), entry: path, path }),
]);
export type JobAction = z.output<typeof jobActionSchema>;

/** An application and the folders that it writes to. A replacement box has no assignment yet. */
const layoutSchema = z.strictObject({
  application: applicationNameSchema,
  ...folderFields,
  /** A snapshot from before a rename has the volume `name` as `former`. */
  formerNames: z.optional(
    z
      .array(z.strictObject({ name: volumeNameSchema, former: volumeNameSchema }))
      .check(maxItems(backupLimits.snapshotFolders)),
  ),
  /** See `VolumeReplacement`. */
  hostVolumes: z.optional(
    z
      .array(z.strictObject({ name: volumeNameSchema, folders: folderFields.hostFolders }))
      .check(maxItems(backupLimits.snapshotFolders)),
  ),
});
export type DataLayout = z.output<typeof layoutSchema>;

export const volumeJobSchema = z.strictObject({
  id: jobIdSchema,
  /** The node that runs the job. */
  on: treePathSchema,
  state: z.enum(['running', 'succeeded', 'failed']),
  step: text,
  /** The snapshot that the job has taken. For a restore or an import, it has the replaced data. */
  taken: z.optional(snapshotSchema),
  warnings: texts,
  error: z.optional(
    z.strictObject({
      code: z.enum(Object.keys(ERRORS) as [ErrorCode, ...ErrorCode[]]),
      what: text,
    }),
  ),
});
export type VolumeJob = z.output<typeof volumeJobSchema>;

const jobReference = z.object({ ...targetFields, id: jobIdSchema });
export type JobReference = z.output<typeof jobReference>;

const jobOrder = z.object({
  ...jobReference.shape,
  action: jobActionSchema,
  /** Only for a node. */
  layout: z.optional(layoutSchema),
  /** Only for a node: the terms of a restore that no operator has ordered. */
  automatic: z.optional(z.strictObject({ createdAtMs: z.number(), expiresAtMs: z.number() })),
});
export type JobOrder = z.output<typeof jobOrder>;

export const START_JOB: NodeCall<JobOrder, VolumeJob> = {
  method: 'POST',
  path: '/v1/volumes/:name/jobs',
  input: jobOrder,
  output: volumeJobSchema,
  timeoutMs,
};

/** Responds when the job ends, or after a few seconds. */
export const READ_JOB: NodeCall<JobReference, VolumeJob> = {
  method: 'GET',
  path: '/v1/volumes/:name/jobs',
  input: jobReference,
  output: volumeJobSchema,
  timeoutMs,
};

export const chunkFields = {
  /** The position in the archive. A chunk that has already arrived is ignored. */
  from: z.int().check(z.minimum(0)),
  /** Compressed with gzip, in base64. A chunk without bytes ends the archive. */
  data: boundedString(limits.requestBodyBytes),
};
const jobChunk = z.object({ ...jobReference.shape, ...chunkFields });
export type JobChunk = z.output<typeof jobChunk>;

export const FEED_JOB: NodeCall<JobChunk, VolumeJob> = {
  method: 'POST',
  path: '/v1/volumes/:name/input',
  input: jobChunk,
  output: volumeJobSchema,
  timeoutMs,
};

export const snapshotListSchema = z.strictObject({
  items: z.array(listedSnapshotSchema).check(maxItems(backupLimits.listedSnapshots)),
  /** The places whose snapshots are missing from the list, each with the reason. */
  problems: texts,
});
export type SnapshotList = z.output<typeof snapshotListSchema>;

const dataTarget = z.object(targetFields);
export type DataTarget = z.output<typeof dataTarget>;

export const LIST_SNAPSHOTS: NodeCall<DataTarget, SnapshotList> = {
  method: 'GET',
  path: '/v1/volumes/:name/snapshots',
  input: dataTarget,
  output: snapshotListSchema,
  timeoutMs,
};

export const filesFields = {
  path: z.optional(path),
  /** `export` keeps holes, hard links and extended attributes, and `tar` has only plain entries. */
  format: z.enum(['list', 'tar', 'export']),
};
const filesQuery = z.object({ ...targetFields, ...filesFields });
export type FilesQuery = z.output<typeof filesQuery>;

/** The response is compressed with gzip, which also shows whether it is complete. */
export const READ_FILES: NodeCall<FilesQuery, ByteStream> = {
  method: 'GET',
  path: '/v1/volumes/:name/files',
  input: filesQuery,
  output: 'file',
  timeoutMs: 120_000,
};

/** The description of a snapshot, and of the files that make up a copy of it (ADR 0031). */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { FULL_NAME_SOURCE } from '../../../core/base/namespaces.ts';
import { dataReleasesSchema } from '../../../core/model/messages/data-releases.ts';
import { pathSchema } from '../../../core/model/spec/paths.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { VOLUME_PATTERN } from '../../../core/model/spec/volume.ts';
import { backupLimits } from './limits.ts';

const hex = (length: number) =>
  boundedString(length).check(z.minLength(length), z.regex(/^[0-9a-f]+$/));
const amount = z.int().check(z.minimum(0));

/** A name as `applicationOfUser` returns it, such as `shop`, or `shop.1` for the parent's. */
export const applicationNameSchema = boundedString(200).check(
  z.regex(new RegExp(`^${FULL_NAME_SOURCE}(?:\\.[1-9]\\d?)?$`)),
);

/** The path to a site or a node, such as `south/ulm`. Empty for the orchestrator itself. */
export const treePathSchema = boundedString(limits.nodePathLength).check(
  z.regex(/^(?:[a-z0-9-]+(?:\/[a-z0-9-]+)*)?$/, 'expected a name such as ulm or ulm/box2'),
);

export const volumeNameSchema = boundedString(200).check(z.regex(VOLUME_PATTERN));

export const folderFields = {
  volumes: z.array(volumeNameSchema).check(maxItems(backupLimits.snapshotFolders)),
  hostFolders: z.array(pathSchema('file')).check(maxItems(backupLimits.snapshotFolders)),
};

export const snapshotSchema = z.strictObject({
  /** The id that restic has given the snapshot. */
  id: hex(64),
  repository: hex(16),
  /** The application and its volumes have the names that the node uses. */
  application: applicationNameSchema,
  ...folderFields,
  /** The mount points inside the host folders. The snapshot has none of the files on them. */
  omittedMounts: z.optional(folderFields.hostFolders),
  /** The newest release that had migrated the data, for each migration. */
  releases: z.optional(dataReleasesSchema),
  node: nameSchema,
  createdAtMs: amount,
  /** `createdAtMs`, or more if needed to follow earlier snapshots, even of a former box. */
  order: amount,
  trigger: z.enum(['schedule', 'manual', 'before-update', 'before-restore']),
  /** How many snapshots with this trigger the application wanted to keep at the time. */
  keep: z.int().check(z.minimum(1), z.maximum(limits.keptSnapshots)),
  /** The size of the files, before compression. */
  sizeBytes: amount,
});
export type VolumeSnapshot = z.output<typeof snapshotSchema>;

/** Every file except `config` is named after the SHA-256 hash of its contents. */
export const REPOSITORY_FILE =
  /^(?:config|(?:keys|index|snapshots|data\/[0-9a-f]{2})\/[0-9a-f]{64})$/;

export const snapshotCopySchema = z.strictObject({
  snapshot: snapshotSchema,
  /** The password of the repository. A store never keeps it in plaintext. */
  password: hex(64),
  /** A complete repository that contains the snapshot. */
  files: z
    .array(z.strictObject({ path: z.string().check(z.regex(REPOSITORY_FILE)), bytes: amount }))
    .check(maxItems(backupLimits.snapshotFiles)),
});
export type SnapshotCopy = z.output<typeof snapshotCopySchema>;

/** Where a snapshot is: on the node that took it, on another node of its site, or in a store. */
export const SNAPSHOT_LOCATIONS = ['local', 'peer', 'store'] as const;

export const listedSnapshotSchema = z.strictObject({
  ...snapshotSchema.shape,
  /** The site that took the snapshot, as seen from the orchestrator that lists it. */
  site: treePathSchema,
  /** When a store or a peer received its copy, by its own clock. */
  storedAtMs: z.optional(z.number()),
  /** The node that has the snapshot locally. After a restore, it may differ from `node`. */
  keptOn: z.optional(nameSchema),
  /** The node that has the application's data now, if only one node of the site has any. */
  dataOn: z.optional(nameSchema),
  locations: z.array(z.enum(SNAPSHOT_LOCATIONS)).check(maxItems(SNAPSHOT_LOCATIONS.length)),
});
export type ListedSnapshot = z.output<typeof listedSnapshotSchema>;

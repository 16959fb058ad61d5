/**
 * The identity of volumes (ADR 0030). A node gives each volume a random id and reports it. Its
 * orchestrator records the id, and sends it back with each assignment that uses the volume.
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { fullNameSchema } from '../names.ts';
import { isHostFolders, VOLUME_PATTERN } from '../spec/volume.ts';

export const VOLUME_ID_PATTERN = /^[0-9a-f]{16}$/;
const id = boundedString(16).check(z.regex(VOLUME_ID_PATTERN));

export const undoSnapshotSchema = z.strictObject({
  id: boundedString(8).check(z.regex(/^[0-9a-f]{8}$/)),
  createdAtMs: z.number(),
});

/** The backups of a volume (ADR 0031). Times are by the root's clock, as its node knows it. */
export const backupStatusSchema = z.strictObject({
  /** When the latest backup was taken, and the latest good one that is on another machine. */
  snapshotAtMs: z.optional(z.number()),
  copiedAtMs: z.optional(z.number()),
  verifiedAtMs: z.optional(z.number()),
  /** The backup is overdue unless the node reports a newer one by then. */
  overdueAtMs: z.optional(z.number()),
  /** When the data was last known to have a complete backup, or else when its schedule began. */
  deadlineFromMs: z.optional(z.number()),
  /** Why the latest verification has failed. */
  verifyProblem: z.optional(boundedString(limits.backupProblemLength)),
  /** Why the latest attempt to take, copy or verify a snapshot has failed. */
  problem: z.optional(boundedString(limits.backupProblemLength)),
});
export type BackupStatus = z.output<typeof backupStatusSchema>;

/** The newest copy in a store, whose orchestrator checks that it is still there. */
const storedCopySchema = z.strictObject({
  /** The node's name for the application. */
  application: boundedString(200).check(z.regex(/^[a-z0-9._-]+$/)),
  id: z.string().check(z.regex(/^[0-9a-f]{64}$/)),
  /** How many orchestrators have passed the copy on. */
  depth: z.int().check(z.minimum(0)),
  /** When it was sent, which tells a copy from the one that has replaced it. */
  atMs: z.int().check(z.minimum(1)),
});

/** What a node adds to the status, for `protectionOf`. */
const reportedBackupSchema = z.strictObject({
  ...backupStatusSchema.shape,
  /** Why the data needs no copy. With `local`, a person has chosen snapshots without copies. */
  exemption: z.optional(z.enum(['none', 'cache', 'local'])),
  /** What keeps the data from being backed up, and will not pass by itself. */
  obstacle: z.optional(boundedString(limits.backupProblemLength)),
  /** The limits of the default policy apply. */
  isDefault: z.optional(z.literal(true)),
  stored: z.optional(storedCopySchema),
});
export type ReportedBackup = z.output<typeof reportedBackupSchema>;

/** The paths in its instances at which data was last mounted. */
const pathsSchema = z.array(boundedString(limits.dataPathLength)).check(maxItems(limits.dataPaths));

const volumeReportSchema = z.strictObject({
  /** The volume's name at the receiver, such as `db/data`. */
  name: boundedString(200).check(z.regex(VOLUME_PATTERN)),
  id,
  /**
   * `present` and `missing`: the child remembers that an instance has used the volume. `found`: the
   * data is on a disk, but the child has no record of its use.
   */
  state: z.enum(['present', 'missing', 'found']),
  paths: z.optional(pathsSchema),
  /** Nothing waits for this data: it is a cache, or a host folder without files to lose. */
  isDisposable: z.optional(z.literal(true)),
  /** In the last day, an instance has started with this host folder empty, after it had files. */
  wasEmptied: z.optional(z.literal(true)),
  /** For `host-folders`: the folder. Protocol 1 reports all folders of a service together. */
  folders: z.optional(
    z.array(boundedString(limits.reportedFoldersLength)).check(maxItems(limits.mounts)),
  ),
  /** The disk space that the files took when they were last measured. */
  sizeBytes: z.optional(z.int().check(z.minimum(0))),
  backup: z.optional(reportedBackupSchema),
  /** Present if the node has a snapshot from before an update. */
  beforeUpdate: z.optional(
    z.strictObject({
      application: fullNameSchema,
      /** After a rollback: the data as it was when the current version last ran. */
      undo: z.optional(undoSnapshotSchema),
    }),
  ),
  /** The last restore, import or copy that has ended. Each orchestrator reports it in an event. */
  lastJob: z.optional(
    z.strictObject({
      id: boundedString(32),
      title: boundedString(32),
      problem: z.optional(boundedString(limits.backupProblemLength)),
    }),
  ),
  /** From a cluster, with `backup`: the path from that cluster to the volume's node. */
  node: z.optional(boundedString(limits.nodePathLength).check(z.regex(/^[a-z0-9/-]+$/))),
});
export type VolumeReport = z.output<typeof volumeReportSchema>;
export type BackupReport = Pick<VolumeReport, 'backup' | 'beforeUpdate' | 'lastJob'>;
export const volumeReportsSchema = z
  .array(volumeReportSchema)
  .check(maxItems(limits.reportedVolumes));

/** A child truncates its list at the limit, so a full list may omit volumes that it has. */
export function isFullList(reports: readonly VolumeReport[]): boolean {
  return reports.length >= limits.reportedVolumes;
}

/**
 * Drops `folders` from the reports once their total length exceeds the limit. The volumes
 * themselves are still reported, so they keep pinning their services to the child.
 */
export function limitFolders(reports: readonly VolumeReport[]): VolumeReport[] {
  let length = 0;
  return reports.map((report) => {
    if (!report.folders) return report;
    length += JSON.stringify(report.folders).length;
    const { folders: _, ...rest } = report;
    return length <= limits.reportedFoldersLength ? report : rest;
  });
}

/** A volume's name and owner, as in `spec.volumes`. */
const referenceSchema = z.strictObject({
  name: boundedString(63),
  owner: z.optional(boundedString(63)),
});

const knownVolumeSchema = z.strictObject({
  ...referenceSchema.shape,
  id,
  /** For `host-folders`: the folder. */
  folder: z.optional(boundedString(limits.reportedFoldersLength)),
  /** The data still has this other name, which the node changes. */
  from: z.optional(referenceSchema),
  /** Its other names, under which earlier snapshots have it. */
  aliases: z.optional(z.array(referenceSchema).check(maxItems(limits.dataAliases))),
  /** Set for data that is no longer mounted at these paths, so new storage there has to wait. */
  paths: z.optional(pathsSchema),
  /** An operator has accepted the loss of this volume. */
  isLost: z.optional(z.literal(true)),
});
/** A volume that the parent has recorded for the child. */
export type KnownVolume = z.output<typeof knownVolumeSchema>;
export const knownVolumesSchema = z
  .array(knownVolumeSchema)
  .check(maxItems(limits.assignedVolumeIds));

/** Whether the data should be at this place under this name, perhaps after a restore. */
export function isExpected({ from, isLost, paths }: KnownVolume): boolean {
  return !from && !isLost && !paths;
}

/** Tells a user what to do about missing data. `volume` is its name where it was declared. */
export function describeRemedy(volume: string): string {
  const adopt = isHostFolders(volume)
    ? ''
    : ` use other data (tendril volume adopt OTHER ${volume}),`;
  return `restore it (tendril volume restore ${volume.split('/')[0]}),${adopt} or start without it (tendril volume accept-loss ${volume})`;
}

/** The settings of an orchestrator's backups, and the views of backups and restores. */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { CHILD_KINDS } from '../../../core/model/messages/membership.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { recoveryLimits } from './limits.ts';

export const DEFAULT_SCHEDULE = { cron: '0 3 * * *', timeZone: 'UTC', keep: 14 };
/** The names of the images that a downloaded backup lacks, URL-encoded. */
export const MISSING_IMAGES_HEADER = 'tendril-missing-images';

export const recipientSchema = z.string().check(z.regex(/^age1[a-z0-9]{58}$/));

export const backupSettingsSchema = z.strictObject({
  /** The public half of the recovery key. */
  recipient: recipientSchema,
  /** Shows that the recovery key was set up for this orchestrator (restore/no-forgery). */
  endorsement: z.string().check(z.regex(/^[0-9a-f]{64}$/)),
  schedule: z.optional(
    z.strictObject({
      cron: boundedString(128),
      timeZone: boundedString(64),
      /** How many backups the store keeps. */
      keep: z.int().check(z.minimum(1), z.maximum(100)),
      /** The sites or nodes that keep the latest backups, besides the store. */
      to: z.optional(z.array(nameSchema).check(maxItems(recoveryLimits.backupKeepers))),
    }),
  ),
});
export type OrchestratorBackupSettings = z.output<typeof backupSettingsSchema>;

const protectionSchema = z.strictObject({
  /** Whether `problem` needs attention, because this is a root with sites. */
  isRequired: z.boolean(),
  /** Why the orchestrator could not be restored after the loss of its machine, and what to do. */
  problem: z.nullable(z.string()),
  /** The latest usable backup at each place. */
  copies: z.array(
    z.strictObject({
      place: z.string(),
      atMs: z.number(),
      isOffMachine: z.boolean(),
      missingImages: z.array(z.string()),
    }),
  ),
  /** Whether the backup store, with the copies of volumes, would be lost with this machine. */
  isStoreOnOwnDisk: z.boolean(),
});
export type BackupProtection = z.output<typeof protectionSchema>;

export const backupStatusSchema = z.strictObject({
  /** The name of the orchestrator, and the fingerprint of its CA certificate. */
  name: z.string(),
  authority: z.string(),
  settings: z.nullable(z.omit(backupSettingsSchema, { endorsement: true })),
  /** The last scheduled backup. `problem` is null if it has succeeded. */
  lastRun: z.nullable(z.strictObject({ atMs: z.number(), problem: z.nullable(z.string()) })),
  lastStoredAtMs: z.nullable(z.number()),
  protection: protectionSchema,
});
export type OrchestratorBackupStatus = z.output<typeof backupStatusSchema>;

const memberFields = {
  name: z.string(),
  kind: z.enum(CHILD_KINDS),
  publicKeyFingerprint: z.string(),
};

const heldMemberSchema = z.strictObject({
  ...memberFields,
  /** Null until the member has reported what it runs. */
  differences: z.nullable(z.array(z.string())),
  /** Why the member seems to have been removed after the backup. */
  removal: z.nullable(z.string()),
  /** Whether accepting this review releases the member. */
  isIncluded: z.boolean(),
});
export type HeldMember = z.output<typeof heldMemberSchema>;

export const restoreReviewSchema = z.strictObject({
  /** When the restored backup was taken. Null if the orchestrator has never been restored. */
  backupAtMs: z.nullable(z.number()),
  members: z.array(heldMemberSchema),
  /** Machines with a certificate of this orchestrator that the backup does not list. */
  unknownMembers: z.array(z.strictObject(memberFields)),
  /** The differences that belong to no single member. */
  differences: z.array(z.string()),
  /** Identifies what accepting would do, so that nothing else gets accepted. */
  code: z.string(),
});
export type RestoreReview = z.output<typeof restoreReviewSchema>;
export type UnknownMember = RestoreReview['unknownMembers'][number];

export const heldNamesSchema = z.strictObject({ items: z.array(z.string()) });

export const storedBackupsSchema = z.strictObject({
  items: z.array(z.strictObject({ name: z.string(), bytes: z.number(), storedAtMs: z.number() })),
  /** Why backups may be missing from the list, such as a store that has not responded. */
  problems: z.optional(z.array(z.string())),
});
export type StoredBackups = z.output<typeof storedBackupsSchema>;

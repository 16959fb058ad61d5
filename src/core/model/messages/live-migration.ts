/**
 * The messages that orchestrators and nodes exchange about the live migration of a virtual machine
 * (ADR 0032).
 */
import * as z from 'zod/mini';
import { boundedString } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';

/** The header that marks a stream from the source to the target. */
export const MIGRATION = 'tendril-migration';

/** The failure reason that is reported when a user cancels a migration. */
export const CANCELLED = 'the move was cancelled';

/**
 * A migration is identified by the id of the successor instance at the orchestrator that ordered
 * the migration.
 */
const id = boundedString(127);
const amount = z.optional(z.int().check(z.minimum(0)));

/** The role of an instance in a migration. */
export const migrationOrderSchema = z.strictObject({
  id,
  role: z.enum(['source', 'target']),
  /**
   * Tells the source to abort the migration, unless it has already handed the virtual machine over.
   */
  isCancelled: z.optional(z.literal(true)),
});
export type MigrationOrder = z.output<typeof migrationOrderSchema>;

export const migrationReportSchema = z.strictObject({
  id,
  phase: z.enum([
    'waiting', // nothing is copied yet
    'disk', // source
    'memory', // source
    'paused', // source: it sends the rest
    'left', // source: its QEMU has ended
    'receiving', // target
    'received', // target: it has the whole machine, which is paused
    'resumed', // target
    'failed', // the target will not continue the guest
  ]),
  /**
   * The bytes of disk or memory left to send. This can grow, because the guest may modify data that
   * was already sent.
   */
  remainingBytes: amount,
  totalBytes: amount,
  /** How long the guest was paused, running on neither node. */
  pauseMs: amount,
  problem: z.optional(boundedString(limits.reasonLength).check(z.regex(/^\P{Cc}*$/u))),
});
export type MigrationReport = z.output<typeof migrationReportSchema>;
export type MigrationPhase = MigrationReport['phase'];

/** Whether the guest on the source is not running, although its instance still counts as ready. */
export function isSwitchingOver(report: MigrationReport | undefined): boolean {
  return report?.phase === 'paused' || report?.phase === 'left';
}

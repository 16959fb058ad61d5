/**
 * The orders that an operator sends to a node during an upgrade, and the node's responses (ADR
 * 0035).
 */
import * as z from 'zod/mini';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { VERSION_PATTERN } from '../../../core/base/versions.ts';
import { fileBlobSchema } from '../../../core/model/spec/artifact.ts';

const releaseSchema = z.string().check(z.regex(VERSION_PATTERN));

/**
 * Each order can be repeated.
 *
 *   report   changes nothing
 *   prepare  fetches, verifies and unpacks the package, while the node works
 *   restart  starts the prepared version on trial
 *   confirm  ends the trial: the version stays
 *   cancel   forgets an upgrade that has failed
 */
export const upgradeOrderSchema = z.strictObject({
  step: z.enum(['report', 'prepare', 'restart', 'confirm', 'cancel']),
  version: releaseSchema,
  package: fileBlobSchema,
});
export type UpgradeOrder = z.output<typeof upgradeOrderSchema>;

export const upgradeReportSchema = z.strictObject({
  /** The version that the node is currently running. */
  version: releaseSchema,
  /** The node's platform, such as `linux-x64`. */
  platform: boundedString(limits.softwareLength),
  /** `starting` means that a replica has not yet announced this version to its group. */
  phase: z.enum(['idle', 'preparing', 'prepared', 'restarting', 'starting', 'trial', 'failed']),
  /** How much of the package has arrived, during the `preparing` phase. */
  receivedBytes: z.int(),
  /** Why the upgrade failed. */
  problem: boundedString(limits.reasonLength),
});
export type UpgradeReport = z.output<typeof upgradeReportSchema>;

/**
 * The orders that an operator sends to a node during an upgrade, and the node's responses (ADR
 * 0045).
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { UPGRADE_KEY_PATTERN, VERSION_PATTERN } from '../../../core/base/versions.ts';
import { machineHoldSchema } from '../../../core/model/rollouts/maintenance.ts';
import { fileBlobSchema } from '../../../core/model/spec/artifact.ts';
import { upgradeLimits } from './limits.ts';

const releaseSchema = z.string().check(z.regex(VERSION_PATTERN));
export const upgradeKeySchema = z.string().check(z.regex(UPGRADE_KEY_PATTERN));
/** 64 bytes in base64url. */
const signatureSchema = z.string().check(z.regex(/^[\w-]{86}$/));

/** Oldest first. In each one, the key `from` has signed that `to` replaces it. */
export const keyRotationsSchema = z
  .array(
    z.strictObject({ from: upgradeKeySchema, to: upgradeKeySchema, signature: signatureSchema }),
  )
  .check(maxItems(upgradeLimits.upgradeKeyRotations));
export type KeyRotations = z.output<typeof keyRotationsSchema>;

/**
 * Each order can be repeated.
 *
 *   report   changes nothing, except that the node follows `rotations`
 *   prepare  fetches, verifies and unpacks the package, while the node works
 *   restart  starts the prepared version on trial
 *   confirm  ends the trial: the version stays
 *   cancel   forgets an upgrade that has failed
 */
export const upgradeOrderSchema = z.strictObject({
  step: z.enum(['report', 'prepare', 'restart', 'confirm', 'cancel']),
  version: releaseSchema,
  /** The package without its Node. */
  package: fileBlobSchema,
  /** The package's Node, which a node downloads only if it runs another version. */
  nodejs: z.optional(fileBlobSchema),
  /** The operator's signature of the three fields above (ADR 0045). */
  signature: z.optional(signatureSchema),
  rotations: z.optional(keyRotationsSchema),
  /** Restarts outside the site's maintenance windows. */
  isNow: z.optional(z.boolean()),
});
export type UpgradeOrder = z.output<typeof upgradeOrderSchema>;
/** What all orders for one package have in common. */
export type OrderedPackage = Omit<UpgradeOrder, 'step'>;

/** The hashes of the blobs that a node may download for the order. */
export function listOrderedBlobs({ nodejs, package: program }: OrderedPackage): string[] {
  return nodejs ? [program.sha256, nodejs.sha256] : [program.sha256];
}

export const upgradeReportSchema = z.strictObject({
  /** The version that the node is currently running. */
  version: releaseSchema,
  /** The node's platform, such as `linux-x64`. */
  platform: boundedString(limits.softwareLength),
  /** `starting` means that a replica has not yet announced this version to its group. */
  phase: z.enum(['idle', 'preparing', 'prepared', 'restarting', 'starting', 'trial', 'failed']),
  /** How much of the package has arrived, during the `preparing` phase. */
  receivedBytes: z.int(),
  nodeVersion: z.optional(boundedString(limits.softwareLength)),
  /** The key whose signature the node requires, if it has pinned one. */
  key: z.optional(upgradeKeySchema),
  /** For how long this process has been running. */
  uptimeMs: z.optional(z.number().check(z.minimum(0))),
  /** Added by the orchestrator while it refuses `restart`, which it then treats as `report`. */
  hold: z.optional(machineHoldSchema),
  /** Why the upgrade failed. */
  problem: boundedString(limits.reasonLength),
});
export type UpgradeReport = z.output<typeof upgradeReportSchema>;

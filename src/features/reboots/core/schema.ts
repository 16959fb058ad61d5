/** The steps of a reboot (ADR 0045). Each can be repeated. */
import * as z from 'zod/mini';
import { boundedString } from '../../../core/base/length-checks.ts';
import type { NodeCall } from '../../../core/model/messages/node-call.ts';
import { machineHoldSchema } from '../../../core/model/rollouts/maintenance.ts';

export const rebootOrderSchema = z.strictObject({
  step: z.enum(['status', 'announce', 'reboot']),
  /** From `status`. The other steps do nothing unless it is still the current one. */
  bootId: z.optional(boundedString(64)),
  /** Proceeds even if other nodes are offline, or there is no quorum. */
  isForced: z.optional(z.boolean()),
  /** Proceeds outside the site's maintenance windows. */
  isNow: z.optional(z.boolean()),
});
export type RebootOrder = z.output<typeof rebootOrderSchema>;

/** It names no service, because `nodes.write` does not allow reading them. */
const rebootReportSchema = z.strictObject({
  bootId: z.string(),
  uptimeMs: z.number().check(z.minimum(0)),
  /** Whether the reboot has to wait for an update lock. */
  isLocked: z.boolean(),
  phase: z.enum(['idle', 'announced', 'stopping']),
  /** Why the latest attempt has failed. */
  failure: z.optional(z.string()),
  /** What else the reboot has to wait for: the standby of a pair, which reboots first. */
  waitsFor: z.optional(z.string()),
  /** Opaque keys of the services whose instances on the node should be ready, but are not. */
  unready: z.array(z.string()),
});
export type RebootReport = z.output<typeof rebootReportSchema>;

export const rebootViewSchema = z.extend(rebootReportSchema, {
  /** Whether the orchestrator has seen the announcement, and no instance is moving away. */
  isSettled: z.boolean(),
  /** Why the site allows no reboot now. The step has then been treated as `status`. */
  hold: z.optional(machineHoldSchema),
});
export type RebootView = z.output<typeof rebootViewSchema>;

export const ORDER_REBOOT: NodeCall<RebootOrder, RebootReport> = {
  method: 'POST',
  path: '/v1/reboot',
  input: rebootOrderSchema,
  output: rebootReportSchema,
  timeoutMs: 15_000,
};

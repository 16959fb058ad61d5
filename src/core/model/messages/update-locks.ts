/** The fields with which an orchestrator and a node agree that no update lock is held. */
import * as z from 'zod/mini';
import { boundedString } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';

/** What an orchestrator closes a lock for. A `rollback` is automatic, and waits only briefly. */
export const closeLockSchema = z.enum(['update', 'rollback']);
export type CloseLock = z.output<typeof closeLockSchema>;

export const lockReasonSchema = boundedString(limits.lockReasonLength).check(
  z.regex(/^[^\p{Cc}\p{Cf}\p{Zl}\p{Zp}]*$/u, 'must not contain control characters'),
);

/** With `held`, `untilMs` is when the lease reaches its maximum, by the node's clock. */
export const lockReportSchema = z.strictObject({
  state: z.enum(['held', 'closed']),
  reason: z.optional(lockReasonSchema),
  untilMs: z.optional(z.number().check(z.minimum(0), z.maximum(8.64e15))),
});
export type LockReport = z.output<typeof lockReportSchema>;

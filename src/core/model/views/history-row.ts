/** What the history of an application and that of a service say about each of their rows. */
import * as z from 'zod/mini';
import { commitSchema } from '../../../services/applications/core/commit.ts';

export const historyRowSchema = z.strictObject({
  createdAtMs: z.number(),
  /** Who has made the change. Absent for an automatic rollback, and for a parent's change. */
  author: z.optional(z.string()),
  /** The commit from which the release was applied. */
  commit: z.optional(commitSchema),
  /** Only `apply` makes a release. The other rows repeat the number of an earlier one. */
  cause: z.enum(['apply', 'rollback', 'failure', 'settings', 'restart']),
  /** For a rollback: the release that was restored. */
  sameAs: z.optional(z.int()),
  /** For `settings`: the values or secrets that have changed. */
  setting: z.optional(z.string()),
  /** `open` means that the change is in progress, or was superseded without a verdict. */
  outcome: z.enum(['open', 'worked', 'failed']),
  /** A rollback has left the release. Only a rollback that names it returns to it. */
  isRejected: z.optional(z.literal(true)),
  /** A rollback that names no release would restore this one. */
  isRollbackTarget: z.optional(z.literal(true)),
  /** Why the change has failed. */
  reason: z.optional(z.string()),
});
export type HistoryRow = z.output<typeof historyRowSchema>;

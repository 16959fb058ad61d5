/** The audit trail: who changed what, when, and from where (docs/how-to/access.md). */
import * as z from 'zod/mini';
import type { TraceContext } from '../trace.ts';

/** The sender of a request. */
export const senderSchema = z.strictObject({
  /** The user's name as it appears in events. */
  name: z.string(),
  /** The public id of the token, or `sub:` and the subject of a login with an unverified name. */
  token: z.optional(z.string()),
  /** The IP address of the client. */
  address: z.optional(z.string()),
  /** The orchestrators that have forwarded the request, from the top. */
  parents: z.optional(z.array(z.string())),
});
export type Sender = z.output<typeof senderSchema> & {
  /** Set if the request is traced. The audit trail does not keep it. */
  readonly trace?: TraceContext | undefined;
};

/** An action that is audited although it changes no state, such as `exec`. */
export const recordedActionSchema = z.object({
  action: z.string(),
  subject: z.string(),
  details: z.record(z.string(), z.string()),
});
export type RecordedAction = z.output<typeof recordedActionSchema>;

/** An action that has taken place, and whose record waits for the log. */
export const pendingActionSchema = z.object({
  ...recordedActionSchema.shape,
  sender: senderSchema,
  /** Each process of an orchestrator has a random id, and numbers its records. */
  origin: z.object({ process: z.string(), number: z.int(), atMs: z.number() }),
});
export type PendingAction = z.output<typeof pendingActionSchema>;

/** Stands for a value that may be a secret. */
export const HIDDEN_VALUE = '(hidden)';

/**
 * One changed field in an audit record. `before` or `after` is null if the field is unset or has
 * its default value.
 */
const fieldChangeSchema = z.strictObject({
  field: z.string(),
  before: z.nullable(z.string()),
  after: z.nullable(z.string()),
});
export type FieldChange = z.output<typeof fieldChangeSchema>;

export const auditRecordSchema = z.strictObject({
  /** The sequence number among the records of all users, starting at 1. */
  number: z.int(),
  atMs: z.number(),
  sender: senderSchema,
  /** What was done, such as `scale`. */
  action: z.string(),
  /** The resource that was acted on, such as `service/web`. */
  subject: z.string(),
  changes: z.array(fieldChangeSchema),
  /** The number of further changed fields, which the record does not list. */
  unlisted: z.int(),
  /** The hash of the previous record in the same chain. */
  before: z.string(),
  hash: z.string(),
});
export type AuditRecord = z.output<typeof auditRecordSchema>;

/** Selects audit records. A record must match all of the fields that are set. */
export interface AuditFilter {
  readonly limit: number;
  /** Selects the records after this number instead of the newest ones. */
  readonly after?: number | undefined;
  /** Selects only records with a lower number. */
  readonly before?: number | undefined;
  readonly sinceMs?: number | undefined;
  /** Selects only records from before this time. */
  readonly untilMs?: number | undefined;
  /** The name of the sender, or the id of the token. */
  readonly user?: string | undefined;
  readonly action?: string | undefined;
  /**
   * Selects the records of one resource, such as `service/web`, or of a whole kind, such as
   * `service`.
   */
  readonly subject?: string | undefined;
  readonly namespace?: string | undefined;
}

export const auditVerdictSchema = z.strictObject({
  ok: z.boolean(),
  chains: z.array(
    z.strictObject({
      name: z.string(),
      records: z.int(),
      /** How many of the chain's oldest records were dropped to stay within the size limit. */
      dropped: z.int(),
      /** The hash of the chain's newest record. */
      hash: z.string(),
    }),
  ),
  /** The first record that was tampered with and the evidence for it, or null if there is none. */
  problem: z.nullable(z.string()),
});
export type AuditVerdict = z.output<typeof auditVerdictSchema>;

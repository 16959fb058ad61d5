/** The audit trail: who changed what, when, and from where (docs/how-to/audit.md). */
import * as z from 'zod/mini';

/** The sender of a request. */
export const senderSchema = z.strictObject({
  /** The user's name as it appears in events. */
  name: z.string(),
  /** The public id of the token. */
  token: z.optional(z.string()),
  /** The IP address of the client. */
  address: z.optional(z.string()),
  /** The orchestrators that have forwarded the request, from the top. */
  parents: z.optional(z.array(z.string())),
});
export type Sender = z.output<typeof senderSchema>;

/** An action that changes nothing in the log. */
export interface RecordedAction {
  readonly action: string;
  readonly subject: string;
  readonly details: Readonly<Record<string, string>>;
}

/** Stands for a value that may be a secret. */
export const HIDDEN_VALUE = '(hidden)';

/** `before` or `after` is null if the field is unset or has its default value. */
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
  /** Such as `scale`. */
  action: z.string(),
  /** Such as `service/web`. */
  subject: z.string(),
  changes: z.array(fieldChangeSchema),
  /** How many more fields have changed. */
  unlisted: z.int(),
  /** The hash of the previous record in the same chain. */
  before: z.string(),
  hash: z.string(),
});
export type AuditRecord = z.output<typeof auditRecordSchema>;

/** A record has to match all fields that are given. */
export interface AuditFilter {
  readonly limit: number;
  /** Selects the records after this number instead of the newest ones. */
  readonly after?: number | undefined;
  readonly sinceMs?: number | undefined;
  /** The name of the sender, or the id of the token. */
  readonly user?: string | undefined;
  readonly action?: string | undefined;
  /** `service/web`, or `service` for all services. */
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

/** The audit trail: who changed what, when, and from where (docs/how-to/audit.md). */
import * as z from 'zod/mini';

/** The sender of a request. */
export const senderSchema = z.strictObject({
  /** As events name the user. */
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

/** Null: the field has no value, or its default. */
const fieldChangeSchema = z.strictObject({
  field: z.string(),
  before: z.nullable(z.string()),
  after: z.nullable(z.string()),
});
export type FieldChange = z.output<typeof fieldChangeSchema>;

export const auditRecordSchema = z.strictObject({
  /** Counts the records of all users, from 1. */
  number: z.int(),
  atMs: z.number(),
  sender: senderSchema,
  /** `scale` */
  action: z.string(),
  /** `service/web` */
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
  /** The records after this number, instead of the newest. */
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
      /** How many of its oldest records were dropped to make room. */
      dropped: z.int(),
      /** Of its newest record. */
      hash: z.string(),
    }),
  ),
  /** The first record that was changed, and how it shows; null: none. */
  problem: z.nullable(z.string()),
});
export type AuditVerdict = z.output<typeof auditVerdictSchema>;

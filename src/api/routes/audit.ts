/** The audit trail, and the check of its hashes. */
import * as z from 'zod/mini';
import { boundedString } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { auditRecordSchema, auditVerdictSchema } from '../../core/model/views/audit.ts';
import type { Api, RouteContext } from '../context.ts';
import { integerText, list } from '../schemas.ts';

const tags = ['audit'];
const config = { permission: 'audit.read' } as const;

/** The number of records that are listed by default. */
const LISTED = 50;

const text = z.optional(boundedString(limits.auditTextLength));
const integer = z.optional(integerText(Number.MAX_SAFE_INTEGER));
const auditQuerySchema = z.strictObject({
  limit: z.optional(integerText(limits.auditPage)),
  after: integer,
  before: integer,
  withinMs: integer,
  /** The period in milliseconds since 1970, without its end. */
  sinceMs: integer,
  untilMs: integer,
  user: text,
  action: text,
  subject: text,
  namespace: text,
});

export function auditRoutes(api: Api, { clock }: RouteContext): void {
  api.get(
    '/v1/audit',
    {
      schema: {
        operationId: 'listAuditRecords',
        summary: 'Lists the newest audit records, or those after a number, oldest first',
        tags,
        querystring: auditQuerySchema,
        response: { 200: list(auditRecordSchema) },
      },
      config,
    },
    ({ backend, query: { limit = LISTED, withinMs, ...filter } }) => {
      const sinceMs = Math.max(filter.sinceMs ?? 0, clock.nowMs() - (withinMs ?? Infinity));
      return { items: backend.audit.list({ ...filter, limit, sinceMs }) };
    },
  );

  api.get(
    '/v1/audit/verify',
    {
      schema: {
        operationId: 'verifyAuditTrail',
        summary: 'Checks the hashes of all audit records',
        tags,
        response: { 200: auditVerdictSchema },
      },
      config,
    },
    ({ backend }) => backend.audit.verify(),
  );
}

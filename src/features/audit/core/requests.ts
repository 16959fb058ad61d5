/** Only adds a record to the audit trail, for an action outside the log such as `exec`. */
import { ok } from '../../../core/base/result.ts';
import type { RequestDefinitions } from '../../../core/orchestrator/requests/definition.ts';
import { needsSystemWrite } from '../../../core/orchestrator/requests/definition.ts';
import type { RecordedAction } from './schema.ts';
export type AuditRequest = { readonly type: 'recordAction' } & RecordedAction;

export const AUDIT_REQUESTS: RequestDefinitions<AuditRequest> = {
  recordAction: {
    since: 1,
    needs: needsSystemWrite,
    audit: ({ action, details, subject }) => ({ action, subject, details }),
    quota: null,
    createsIn: null,
    apply: (_state, { subject }) => ok({ effect: 'created', name: subject }),
  },
};

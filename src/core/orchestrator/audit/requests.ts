/** The request that records an action which changes no state. */

import { ok } from '../../base/result.ts';
import type { ClientRequest } from '../../model/requests.ts';
import type { RequestDefinitions } from '../requests/definition.ts';
import { needsSystemWrite } from '../requests/definition.ts';

type AuditRequest = Extract<ClientRequest, { type: 'recordAction' }>;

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

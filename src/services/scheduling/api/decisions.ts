/** The API routes that list placement decision records and verify their hash chain. */

import type { Api } from '../../../api/context.ts';
import {
  chainVerdictSchema,
  decisionListSchema,
  decisionParamsSchema,
  decisionRecordSchema,
  decisionsQuerySchema,
} from '../../../api/schemas.ts';
import { CodedError } from '../../../core/model/errors.ts';

const tags = ['decisions'];

/** How many records are listed by default. */
const LISTED = 50;

export function decisionRoutes(api: Api): void {
  api.get(
    '/v1/decisions',
    {
      schema: {
        operationId: 'listDecisions',
        summary: 'Lists the newest decision records, or those after a number, oldest first',
        tags,
        querystring: decisionsQuerySchema,
        response: { 200: decisionListSchema },
      },
      config: { permission: 'services.read' },
    },
    ({ backend, query: { limit = LISTED, after } }) => ({
      items: [...backend.decisions(limit, after)],
    }),
  );

  api.get(
    '/v1/decisions/verify',
    {
      schema: {
        operationId: 'verifyDecisions',
        summary: 'Checks the hashes of all stored records',
        tags,
        response: { 200: chainVerdictSchema },
      },
      config: { permission: 'services.read' },
    },
    ({ backend }) => backend.verifyDecisions(),
  );

  api.get(
    '/v1/decisions/:number',
    {
      schema: {
        operationId: 'getDecision',
        summary: 'Returns a record with its candidates',
        tags,
        params: decisionParamsSchema,
        response: { 200: decisionRecordSchema },
      },
      config: { permission: 'services.read', errors: ['not_found'] },
    },
    ({ backend, params: { number } }) => {
      const record = backend.decision(number);
      if (record === null) throw new CodedError('not_found', `decision ${number}`);
      return record;
    },
  );
}

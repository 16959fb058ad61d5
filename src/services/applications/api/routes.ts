/** Routes of applications, in addition to the routes that every resource has. */

import type { FastifyRequest } from 'fastify';
import { type Api, submit } from '../../../api/context.ts';
import { outcomeSchema, readParamsSchema, rollbackBodySchema } from '../../../api/schemas.ts';
import type { ApplicationRequest } from '../../../core/model/application-requests.ts';
import type { RequestOutcome } from '../../../core/model/requests.ts';
import { parseReleaseChoice } from '../../../releases/core/release-choice.ts';

const CHANGES = [
  ['restart', 'restartApplication', 'Restarts all services of an application'],
  ['stop', 'stopApplication', 'Stops all services of an application'],
  ['start', 'startApplication', 'Starts the stopped services of an application'],
] as const;

export function applicationRoutes(api: Api): void {
  const common = {
    tags: ['applications'],
    params: readParamsSchema,
    response: { 200: outcomeSchema },
  };
  api.post(
    '/v1/applications/:name/rollback',
    {
      schema: {
        ...common,
        operationId: 'rollbackApplication',
        summary: 'Rolls all members of an application back to an earlier version',
        body: rollbackBodySchema,
      },
      config: {
        permission: 'services.write',
        errors: ['not_found', 'conflict', 'other_application'],
      },
    },
    (request) =>
      submitByName(request, {
        type: 'rollbackApplication',
        name: request.params.name,
        to: parseReleaseChoice(request.body.to),
      }),
  );
  for (const [word, type, summary] of CHANGES)
    api.post(
      `/v1/applications/:name/${word}`,
      {
        schema: { ...common, operationId: type, summary },
        config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
      },
      (request) => submitByName(request, { type, name: request.params.name }),
    );
}

/** A site may operate an application of its parent, which users call by its name. */
async function submitByName(
  request: FastifyRequest,
  write: ApplicationRequest,
): Promise<RequestOutcome> {
  const { applications } = request.backend.serviceNames;
  const key = applications.keyOf(write.name);
  const { effect } = await submit(request, { ...write, name: key });
  return { effect, name: applications.nameOf(key) };
}

/** Routes of services, in addition to those of all resources (resources.ts). */

import { CodedError } from '../../core/model/errors.ts';
import type { RequestOutcome } from '../../core/model/requests.ts';
import { serviceUsersViewSchema } from '../../core/model/spec/self-organising.ts';
import { parseReleaseChoice } from '../../releases/core/release-choice.ts';
import { type Api, submit } from '../context.ts';
import {
  outcomeSchema,
  readParamsSchema,
  rollbackBodySchema,
  scaleBodySchema,
  versionListSchema,
} from '../schemas.ts';

export function serviceRoutes(api: Api): void {
  api.post(
    '/v1/services/:name/scale',
    {
      schema: {
        operationId: 'scaleService',
        summary: 'Sets the number of instances (REPLICATE in edgeIO)',
        tags: ['services'],
        params: readParamsSchema,
        body: scaleBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict', 'limit_reached'] },
    },
    (request): Promise<RequestOutcome> =>
      submit(request, {
        type: 'scaleService',
        name: request.backend.serviceNames.ownKeyOf(request.params.name),
        replicas: request.body.replicas,
      }),
  );

  versionRoutes(api);
  userRoute(api);
}

function versionRoutes(api: Api): void {
  api.get(
    '/v1/services/:name/versions',
    {
      schema: {
        operationId: 'listServiceVersions',
        summary: 'Lists recent versions of a service, oldest first',
        tags: ['services'],
        params: readParamsSchema,
        response: { 200: versionListSchema },
      },
      config: { permission: 'services.read', errors: ['not_found'] },
    },
    (request) => {
      const { backend, params } = request;
      const versions = backend.versions(backend.serviceNames.keyOf(params.name));
      if (versions === null) throw new CodedError('not_found', `service ${params.name}`);
      return { items: [...versions] };
    },
  );

  api.post(
    '/v1/services/:name/rollback',
    {
      schema: {
        operationId: 'rollbackService',
        summary: 'Rolls a service back to an earlier version',
        tags: ['services'],
        params: readParamsSchema,
        body: rollbackBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
    },
    (request): Promise<RequestOutcome> =>
      submit(request, {
        type: 'rollbackService',
        name: request.backend.serviceNames.keyOf(request.params.name),
        to: parseReleaseChoice(request.body.to),
      }),
  );

  const changes = [
    ['restart', 'restartService', 'Restarts a service by replacing its instances one at a time'],
    ['stop', 'stopService', 'Stops a service, keeping its instances in place'],
    ['start', 'startService', 'Starts a stopped service'],
  ] as const;
  for (const [word, type, summary] of changes)
    api.post(
      `/v1/services/:name/${word}`,
      {
        schema: {
          operationId: type,
          summary,
          tags: ['services'],
          params: readParamsSchema,
          response: { 200: outcomeSchema },
        },
        config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
      },
      (request): Promise<RequestOutcome> => {
        const { backend, params } = request;
        return submit(request, { type, name: backend.serviceNames.keyOf(params.name) });
      },
    );
}

function userRoute(api: Api): void {
  api.get(
    '/v1/services/:name/users',
    {
      schema: {
        operationId: 'getServiceUsers',
        summary: 'Shows the users of a self-organising service, and where its instances are',
        tags: ['services'],
        params: readParamsSchema,
        response: { 200: serviceUsersViewSchema },
      },
      config: { permission: 'services.read', errors: ['not_found'] },
    },
    (request) => {
      const { name } = request.params;
      const users = request.backend.usersOf(request.backend.serviceNames.keyOf(name));
      if (users === null) throw new CodedError('not_found', `self-organising service ${name}`);
      return users;
    },
  );
}

/** The API routes for service directories, which tell users where to reach a service. */
import type { FastifyRequest } from 'fastify';
import { type Api, type ReplicaGroup, submit } from '../../../api/context.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import {
  nameParamsSchema,
  outcomeSchema,
  resolveQuerySchema,
  wakeServiceBodySchema,
} from '../../../api/schemas.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { serviceDirectorySchema } from '../../../core/model/spec/self-organising.ts';
import { chosenInstanceSchema } from '../../../core/model/views/views.ts';

const tags = ['services'];

export function resolveRoute(api: Api): void {
  api.get(
    '/v1/services/:name/resolve',
    {
      schema: {
        operationId: 'resolveService',
        summary: 'Returns the instance that DNS resolves to for a user with this address',
        tags,
        params: nameParamsSchema,
        querystring: resolveQuerySchema,
        response: { 200: chosenInstanceSchema },
      },
      config: { permission: 'services.read', errors: ['not_found', 'conflict'] },
    },
    ({ backend, params: { name }, query }) => backend.resolve(name, query.for),
  );
}

/** For the DNS servers of the other replicas, which authenticate with their certificates. */
export function directoryRoutes(api: Api, group: ReplicaGroup): void {
  const onRequest = async (request: FastifyRequest) =>
    group.checkMember(authenticatedPeer(request, group));
  const config = {
    access: 'certificate',
    errors: ['certificate_refused', 'not_a_member', 'not_found'],
  } as const;

  api.get(
    '/v1/services/:name/directory',
    {
      onRequest,
      schema: {
        operationId: 'getServiceDirectory',
        summary: 'Returns the data that a replica needs to answer DNS queries for a service',
        tags,
        params: nameParamsSchema,
        response: { 200: serviceDirectorySchema },
      },
      config,
    },
    ({ backend, params: { name } }) => {
      const directory = backend.directory(name);
      if (directory === null) throw new CodedError('not_found', `service ${name}`);
      return directory;
    },
  );

  api.post(
    '/v1/services/:name/wake',
    {
      onRequest,
      schema: {
        operationId: 'wakeService',
        summary: 'Starts the first instance of a service that has scaled to zero',
        tags,
        params: nameParamsSchema,
        body: wakeServiceBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { ...config, errors: [...config.errors, 'limit_reached'] },
    },
    (request) =>
      submit(request, {
        type: 'wakeService',
        name: request.params.name,
        near: request.body.near,
      }),
  );
}

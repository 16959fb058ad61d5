/** Volumes: folders that nodes keep for services. */

import * as z from 'zod/mini';
import { type Api, idempotencyKey, submit } from '../../api/context.ts';
import { outcomeSchema, volumeListSchema, volumeParamsSchema } from '../../api/schemas.ts';
import { nameSchema } from '../../core/model/spec/service.ts';

const tags = ['volumes'];

const acceptLossBodySchema = z.strictObject({
  /**
   * The node or cluster that lost the volume. Only required if the volume is missing on several.
   */
  child: z.optional(nameSchema),
});

const adoptBodySchema = z.strictObject({
  /** The volume that has the data, such as `db/data`. */
  from: volumeParamsSchema.shape.name,
  /** The node or cluster. By default, all that have the data. */
  child: z.optional(nameSchema),
});

export function volumeRoutes(api: Api): void {
  decisionRoutes(api);
  api.get(
    '/v1/volumes',
    {
      schema: {
        operationId: 'listVolumes',
        summary: 'Lists the volumes of all services, including deleted services',
        tags,
        response: { 200: volumeListSchema },
      },
      config: { permission: 'services.read' },
    },
    ({ backend }) => ({ items: [...backend.volumes()] }),
  );

  api.delete(
    '/v1/volumes/:name',
    {
      schema: {
        operationId: 'deleteVolume',
        summary: 'Deletes a volume with its data, on all nodes where no instance needs it',
        tags,
        params: volumeParamsSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict', 'unreachable'] },
    },
    (request) => {
      const [owner = '', volume = ''] = request.params.name.split('/');
      return request.backend.deleteVolume(owner, volume, idempotencyKey(request));
    },
  );
}

function decisionRoutes(api: Api): void {
  // An earlier version would ignore a parameter of the route above, and delete every copy.
  api.post(
    '/v1/volumes/:name/delete-copy',
    {
      schema: {
        operationId: 'deleteVolumeCopy',
        summary: 'Deletes a volume with its data at one node or site',
        tags,
        params: volumeParamsSchema,
        body: z.strictObject({ child: nameSchema }),
        response: { 200: outcomeSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict', 'unreachable'] },
    },
    (request) => {
      const [owner = '', name = ''] = request.params.name.split('/');
      return request.backend.deleteVolume(owner, name, idempotencyKey(request), request.body.child);
    },
  );

  api.post(
    '/v1/volumes/:name/accept-loss',
    {
      schema: {
        operationId: 'acceptVolumeLoss',
        summary: 'Lets services start without a volume that is missing or no longer mounted',
        tags,
        params: volumeParamsSchema,
        body: acceptLossBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
    },
    (request) => {
      const [owner = '', name = ''] = request.params.name.split('/');
      return submit(request, { type: 'acceptVolumeLoss', owner, name, child: request.body.child });
    },
  );

  api.post(
    '/v1/volumes/:name/adopt',
    {
      schema: {
        operationId: 'adoptVolume',
        summary: 'Gives a volume the data of another one that is no longer mounted',
        tags,
        params: volumeParamsSchema,
        body: adoptBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
    },
    (request) => submit(request, { type: 'adoptVolume', ...request.body, to: request.params.name }),
  );
}

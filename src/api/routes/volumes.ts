/** Volumes: folders that nodes keep for services. */

import type { Api } from '../context.ts';
import { outcomeSchema, volumeListSchema, volumeParamsSchema } from '../schemas.ts';

const tags = ['volumes'];

export function volumeRoutes(api: Api): void {
  api.get(
    '/v1/volumes',
    {
      schema: {
        operationId: 'listVolumes',
        summary: 'Lists the volumes of all services, also of deleted ones',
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
      return request.backend.deleteVolume(owner, volume);
    },
  );
}

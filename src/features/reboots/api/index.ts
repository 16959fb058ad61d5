/** The route of `tendril node reboot`. */

import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { nameParamsSchema } from '../../../api/schemas.ts';
import {
  type RebootOrder,
  type RebootView,
  rebootOrderSchema,
  rebootViewSchema,
} from '../core/schema.ts';

export function createRebootApi(
  send: (node: string, order: RebootOrder, user: UserBackend) => Promise<RebootView>,
): ApiFeature {
  return {
    addRoutes(routes) {
      routes.post(
        '/v1/reboots/:name',
        {
          schema: {
            operationId: 'rebootNode',
            summary: 'Passes one step of a reboot to a node, and returns its report',
            description:
              'Read bootId with status, repeat announce until isSettled stays true and isLocked false, and send reboot.',
            tags: ['nodes'],
            params: nameParamsSchema,
            body: rebootOrderSchema,
            response: { 200: rebootViewSchema },
          },
          config: { permission: 'nodes.write', errors: ['not_found', 'conflict', 'unreachable'] },
        },
        (request) => send(request.params.name, request.body, request.backend),
      );
    },
  };
}

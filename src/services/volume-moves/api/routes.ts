/** The progress of moves, which `migrateInstance` and `drainNode` start. */
import { callSignal, submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { instanceParamsSchema, outcomeSchema } from '../../../api/schemas.ts';
import { scopeOfInstance } from '../../../core/access/scopes.ts';
import { moveListSchema, type VolumeMoveView } from '../core/schema.ts';

export interface MoveApiComponents {
  readonly list: () => readonly VolumeMoveView[];
  readonly unlock: (instance: string, signal: AbortSignal) => Promise<void>;
}

const tags = ['volumes'];

export function createMoveApi({ list, unlock }: MoveApiComponents): ApiFeature {
  return {
    addRoutes(api, { clock }) {
      api.get(
        '/v1/volume-moves',
        {
          schema: {
            operationId: 'listVolumeMoves',
            summary: 'Lists the running and recent moves of instances with data, oldest first',
            tags,
            response: { 200: moveListSchema },
          },
          config: { permission: 'services.read' },
        },
        ({ backend }) => ({
          items: list().filter(({ instances }) =>
            instances.every((id) => backend.may('services.read', scopeOfInstance(id))),
          ),
        }),
      );
      api.post(
        '/v1/instances/:id/unlock',
        {
          schema: {
            operationId: 'unlockInstance',
            summary: 'Lets an instance start with data that a lost orchestrator has locked',
            description: 'If the move had been completed, both copies are then in use.',
            tags,
            params: instanceParamsSchema,
            response: { 200: outcomeSchema },
          },
          config: {
            permission: 'services.write',
            errors: ['not_found', 'conflict', 'unreachable'],
          },
        },
        async (request, reply) => {
          const { id } = request.params;
          const outcome = await submit(request, { type: 'unlockVolumes', instance: id });
          await unlock(id, callSignal(reply, clock).signal);
          return outcome;
        },
      );
    },
  };
}

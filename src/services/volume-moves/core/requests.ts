/** The requests of a coordinator, and the one with which an operator overrides a lock. */
import { scopeOfInstance } from '../../../core/access/scopes.ts';
import { ok } from '../../../core/base/result.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import { advanceMove, forgetCopy, type MoveTransition } from './advance.ts';
import { findMoveOf, movesOf } from './records.ts';
import type { MovedData } from './schema.ts';

export type VolumeMoveRequest =
  | { readonly type: 'advanceVolumeMove'; readonly id: string; readonly transition: MoveTransition }
  | { readonly type: 'forgetMovedCopy'; readonly child: string; readonly data: MovedData }
  | { readonly type: 'unlockVolumes'; readonly instance: string };

const common = { since: 1, quota: null, createsIn: null };
const internal = { ...common, needs: needsSystemWrite, audit: notAudited };

export const VOLUME_MOVE_REQUESTS: RequestDefinitions<VolumeMoveRequest> = {
  advanceVolumeMove: { ...internal, apply: advanceMove },
  forgetMovedCopy: {
    ...internal,
    apply(state, { child, data }) {
      const move = movesOf(state).find((one) => one.data.id === data.id);
      if (move?.phase === 'failed' && move.from === child)
        return refuseRequest('conflict', `the copy on ${child} is in use again`);
      if (state.children.has(child)) forgetCopy(state, child, data);
      return ok({ effect: 'deleted', name: data.id });
    },
  },
  unlockVolumes: {
    ...common,
    needs: ({ instance }) => [['services.write', scopeOfInstance(instance)]],
    audit: ({ instance }) => ({ action: 'unlock', subject: `instance/${instance}` }),
    apply(state, { instance }) {
      if (state.instances.get(instance)?.leaving !== null)
        return refuseRequest('not_found', `instance ${instance}`);
      if (findMoveOf(state, instance))
        return refuseRequest('conflict', `${instance} is still moving; cancel the move instead`);
      return ok({ effect: 'changed', name: instance });
    },
  },
};

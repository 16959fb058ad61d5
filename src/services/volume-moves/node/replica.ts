/** Moves on a replica: their coordinator, the relay for the parent's moves, and the routes. */
import { must } from '../../../core/base/assert.ts';
import { instanceView } from '../../../core/orchestrator/views/views.ts';
import { ownerOf } from '../../../data/core/volumes.ts';
import { claimLead } from '../../../server/orchestrator/claim-lead.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createMoveApi } from '../api/routes.ts';
import { MOVE_HEADER } from '../core/names.ts';
import { moveView } from '../core/progress.ts';
import { movesOf } from '../core/records.ts';
import { MoveCoordinator } from './coordinator.ts';
import { StepRelay } from './step-relay.ts';

export const volumeMovesOnReplica: ReplicaFeature = {
  create(components, { profile }) {
    const { clock, core, events, group } = components;
    const steps = new StepRelay(components);
    let hasLedLast = false;
    const isInCharge = () => {
      // A stall of this process lets an on-demand group pause, which must not end a transfer.
      const isPaused = profile.leadership === 'on-demand' && !group.leader && group.hasQuorum;
      hasLedLast = claimLead(components, profile.leadership) || (hasLedLast && isPaused);
      return hasLedLast && core.areChildrenKnown;
    };
    const coordinator = new MoveCoordinator({ ...components, isInCharge, steps });
    const context = () => core.viewContext(clock.nowMs());
    return {
      start() {
        events.on('stateChanged', () => coordinator.check());
        coordinator.check();
      },
      stop: () => coordinator.stop(),
      serveParentStream(request) {
        if (!(MOVE_HEADER in request.headers)) return false;
        void steps.serveParent(request);
        return true;
      },
      api: createMoveApi({
        list: () =>
          movesOf(core.state).map((move) => ({
            ...moveView(context(), move),
            sentBytes: coordinator.sentBytesOf(move),
          })),
        async unlock(id, signal) {
          const instance = must(core.state.instances.get(id), 'an instance');
          const owners = [ownerOf(core.state, instance)];
          const data = { id: '0'.repeat(16), owners, volumes: [], hostFolders: [] };
          const { node } = instanceView(instance, context());
          await steps.call({ step: 'unlock', data, node }, signal);
        },
      }),
    };
  },
};

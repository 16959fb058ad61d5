/** Moves on a replica: their coordinator, the relay for the parent's moves, and the routes. */
import { must } from '../../../core/base/assert.ts';
import { instanceView } from '../../../core/orchestrator/views/views.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
} from '../../../server/orchestrator/replica-feature.ts';
import { ownerOf } from '../../volumes/core/volumes.ts';
import { createMoveApi } from '../api/routes.ts';
import { MOVE_HEADER } from '../core/names.ts';
import { moveView } from '../core/progress.ts';
import { movesOf } from '../core/records.ts';
import { MoveCoordinator } from './coordinator.ts';
import { StepRelay } from './step-relay.ts';

export const volumeMovesOnReplica: ReplicaFeature = {
  create(components, { profile }) {
    const { clock, core, events } = components;
    const steps = new StepRelay(components);
    const isInCharge = () =>
      core.areChildrenKnown &&
      (profile.leadership === 'on-demand' ? isFirstVoter(components) : core.leads);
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

/** Leadership on demand changes too often for a transfer, so one voter coordinates all moves. */
function isFirstVoter({ core, group }: ReplicaFeatureComponents): boolean {
  const voters = group
    .view()
    .replicas.filter(({ connected, role, self }) => (connected || self) && role === 'voter');
  const [first] = voters.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return core.isServing && first?.self === true;
}

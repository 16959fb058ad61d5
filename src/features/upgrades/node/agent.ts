/** Upgrades on a worker. A replica is upgraded through its API instead. */
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { artifactsOnNode } from '../../artifacts/node/agent.ts';
import { upgradesInProcess } from './up.ts';

export const upgradesOnNode: NodeFeature = {
  create({ features, role }, { services }) {
    if (role.type === 'replica') return {};
    const { loader } = features.get(artifactsOnNode);
    const openUpgrader = () => services.get(upgradesInProcess);
    return {
      loadCallHandlers: async () =>
        (await import('./call-handlers.ts')).createUpgradeHandlers(openUpgrader, loader),
    };
  },
};

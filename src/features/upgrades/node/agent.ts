/** Upgrades on a worker. A replica is upgraded through its API instead. */
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { artifactsOnNode } from '../../artifacts/node/agent.ts';

export const upgradesOnNode: NodeFeature = {
  create({ features, role }, { openUpgrader }) {
    if (role.type === 'replica') return {};
    const { loader } = features.get(artifactsOnNode);
    return {
      loadCallHandlers: async () =>
        (await import('./call-handlers.ts')).createUpgradeHandlers(openUpgrader, loader),
    };
  },
};

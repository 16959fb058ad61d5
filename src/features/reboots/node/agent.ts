/** Reboots on a node. The code is loaded with the first call from the parent. */
import type { NodeFeature } from '../../../server/worker/node-feature.ts';

export const rebootsOnNode: NodeFeature = {
  create({ clock, logger }) {
    const stopping = new AbortController();
    return {
      async loadCallHandlers(agent) {
        const { Rebooter } = await import('./rebooter.ts');
        return [new Rebooter({ agent, clock, logger, stopped: stopping.signal }).handler];
      },
      stop: async () => stopping.abort(),
    };
  },
};

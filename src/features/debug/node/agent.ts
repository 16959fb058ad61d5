/** Debugging on a node. All of its code is loaded on first use. */
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { debugInProcess } from './up.ts';

export const debugOnNode: NodeFeature = {
  create: ({ clock, logger }, { services }) => ({
    loadCallHandlers: async (driver) =>
      (await import('./call-handlers.ts')).createDebugHandlers(
        { clock, driver, logger },
        services.get(debugInProcess).readLog,
      ),
    async loadStreamHandler(driver) {
      const { DEBUG_HEADER } = await import('../core/schema.ts');
      const { shellPolicy } = services.get(debugInProcess);
      return (request) => {
        if (!(DEBUG_HEADER in request.headers)) return false;
        void import('./node-debugger.ts').then(({ NodeDebugger }) =>
          new NodeDebugger({ clock, driver, logger }).serve(request, shellPolicy),
        );
        return true;
      };
    },
  }),
};

/** Moves on a node. Their code loads with the first step, or at the start if a mark is left. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '../../../core/base/assert.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { MARKS_DOCUMENT, MOVE_HEADER } from '../core/names.ts';
import type { StepServer } from './step-server.ts';

export const volumeMovesOnNode: NodeFeature = {
  create({ clock, logger }, { machine }) {
    const { directory } = machine;
    const hasMarks = () => existsSync(join(directory, 'documents', MARKS_DOCUMENT));
    let agent: AgentDriver | undefined;
    let server: Promise<StepServer> | undefined;
    const load = () => {
      server ??= import('./step-server.ts').then(async ({ StepServer }) => {
        const loaded = new StepServer({
          agent: must(agent, 'the agent'),
          clock,
          directory,
          logger,
        });
        if (hasMarks()) await loaded.moves.readMarks();
        return loaded;
      });
      return server;
    };
    const restore = async () => {
      if (hasMarks()) await load();
    };
    return {
      agentCreated(created) {
        agent = created;
      },
      createInstanceHooks: () => [{ restore }],
      loadStreamHandler: async () => (request) => {
        if (!(MOVE_HEADER in request.headers)) return false;
        void load().then((loaded) => loaded.serve(request));
        return true;
      },
      stop: async () => (await server)?.moves.stop(),
    };
  },
};

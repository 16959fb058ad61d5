/** Pairs on a node: keeps data out of folders that the other box does not have. */
import { CodedError } from '../../../core/model/errors.ts';
import type { StageRequest } from '../../../ports/runtime.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { listUnmirroredFolders } from '../core/folders.ts';
import { isPairedNode } from './paths.ts';
import { pairsInProcess } from './up.ts';

export const pairsOnNode: NodeFeature = {
  create(_, { directory, services }) {
    const check = <Request extends StageRequest>(request: Request): Request => {
      const [folder] = listUnmirroredFolders(request.assignment.spec, directory);
      if (folder === undefined) return request;
      const problem = `the pair would not mirror the host folder ${folder}; use a volume`;
      throw new CodedError('runtime_failed', problem);
    };
    return {
      agentCreated(agent) {
        services.get(pairsInProcess).instances = agent;
      },
      createInstanceHooks: () => (isPairedNode() ? [{ stage: check, prepare: check }] : []),
    };
  },
};

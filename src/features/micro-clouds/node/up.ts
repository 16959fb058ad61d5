/** Runs a node that has joined as a free node. Other nodes do not load the code for this. */
import type { UpFeature } from '../../../server/up/up-feature.ts';
import type { Formation } from '../core/formation.ts';
import type { ClusterListener } from './cluster-listener.ts';

/**
 * What a pool node passes to the worker or replica that it starts. It runs one part at a time, and
 * sets these fields before each start. They stay undefined on other nodes.
 */
export interface CurrentPart {
  listener?: ClusterListener;
  /** The formation of the node's cluster. Undefined while the node is free. */
  formation?: Formation | undefined;
}

export const microCloudsInProcess: UpFeature<CurrentPart> = {
  runNode: (components, settings) =>
    settings.profile.parent?.isFree
      ? import('./start-pool-node.ts').then(({ startPoolNode }) =>
          startPoolNode(components, settings),
        )
      : null,
  createService: () => ({}),
};

/** Micro-clouds on a node: gossip with the other members, and news of the cluster's formation. */
import type { Verdict } from '../../../core/swim/contract.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { observeCluster } from './cluster-listener.ts';
import { MemberGossip } from './member-gossip.ts';
import { microCloudsInProcess } from './up.ts';

export const microCloudsOnNode: NodeFeature = {
  create({ clock, keyPem, logger, role }, { profile, services }) {
    const { listener } = services.get(microCloudsInProcess);
    const replica = role.type === 'replica' ? role : null;
    const onVerdict = (verdict: Verdict) => replica?.driver.gossipHeard(verdict);
    const gossip = new MemberGossip({ clock, keyPem, logger, onVerdict }, profile);
    replica?.events.on('vouched', (member, isAlive) => gossip.vouch(member, isAlive));
    return {
      wrapUplink: (uplink) => observeCluster(gossip.observe(uplink), listener),
      stop: () => gossip.stop(),
    };
  },
};

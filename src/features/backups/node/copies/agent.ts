/** Copies of snapshots on a node: its own, and those that it keeps for its peers. */
import { ClockHistory } from '../../../../core/base/clock-history.ts';
import type { NodeCallHandler } from '../../../../io/node-server.ts';
import type { NodeFeature, NodeHooks } from '../../../../server/worker/node-feature.ts';
import type { SnapshotCopies } from '../../ports/snapshot-copies.ts';

export const copiesOnNode: NodeFeature<{ openCopies(): Promise<SnapshotCopies> } & NodeHooks> = {
  create({ clock, endpoint, logger }, { machine }) {
    const history = new ClockHistory();
    history.read(clock.nowMs(), clock.elapsedMs());
    let copies: Promise<SnapshotCopies> | undefined;
    let handlers: Promise<NodeCallHandler[]> | undefined;
    return {
      openCopies() {
        copies ??= Promise.all([import('./node-copies.ts'), import('./parent-channel.ts')]).then(
          ([{ createNodeCopies }, { createParentChannel }]) =>
            createNodeCopies({ clock, send: createParentChannel(endpoint) }),
        );
        return copies;
      },
      loadCallHandlers() {
        handlers ??= import('./peer-store.ts').then(({ createPeerHandler }) => [
          createPeerHandler({ clock, history, logger }, machine.directory),
        ]);
        return handlers;
      },
    };
  },
};

/** Debugging on a replica: relays the sessions of users and of the parent. */
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createDebugApi } from '../api/index.ts';
import { DEBUG_HEADER } from '../core/schema.ts';
import type { DebugRelay } from './debug-relay.ts';
import { debugInProcess } from './up.ts';

export const debugOnReplica: ReplicaFeature = {
  create(components, { profile, services }) {
    let relay: Promise<DebugRelay> | undefined;
    // Loads the relay on demand, because most orchestrators never have a debug session.
    const openRelay = () => {
      relay ??= import('./debug-relay.ts').then(({ DebugRelay }) => new DebugRelay(components));
      return relay;
    };
    return {
      api: createDebugApi(openRelay, {
        name: profile.name,
        read: services.get(debugInProcess).readLog,
      }),
      serveParentStream(request) {
        if (!(DEBUG_HEADER in request.headers)) return false;
        void openRelay().then((opened) => opened.serveParent(request));
        return true;
      },
    };
  },
};

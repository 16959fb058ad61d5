/**
 * Tells a node with a home what it learns about formations over its uplink: from its home while it
 * is free, and from its cluster later (ADR 0025).
 */

import type { DownMessage } from '../../../core/model/messages/messages.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import type { Formation } from '../core/formation.ts';

export interface ClusterListener {
  formationReceived(formation: Formation): void;
  /** Whether the orchestrator answers the node. */
  connectionChanged(isConnected: boolean): void;
  /** Whether the home answers the whole cluster. Only the replica that speaks with it can tell. */
  homeLinkChanged(isLost: boolean): void;
}

/** The same uplink. Without a listener, nothing is observed. */
export function observeCluster(uplink: Uplink, cluster: ClusterListener | undefined): Uplink {
  if (!cluster) return uplink;
  return observeUplink(uplink, {
    received: ({ formation }) => {
      cluster.connectionChanged(true);
      if (formation) cluster.formationReceived(formation);
    },
    lost: () => cluster.connectionChanged(false),
  });
}

/** The uplink of a cluster to the home of its nodes. */
export function observeHomeLink(uplink: Uplink, cluster: ClusterListener | undefined): Uplink {
  if (!cluster) return uplink;
  const observed = observeUplink(uplink, {
    received: () => cluster.homeLinkChanged(false),
    lost: () => cluster.homeLinkChanged(true),
  });
  return {
    ...observed,
    open: (listener) => {
      cluster.homeLinkChanged(true);
      observed.open(listener);
    },
    close: async () => {
      await observed.close();
      cluster.homeLinkChanged(false); // another replica has it now
    },
  };
}

/** A parent that does not know the child lets it connect, but never answers. */
export function observeUplink(
  uplink: Uplink,
  observer: {
    readonly received: (message: Extract<DownMessage, { type: 'desired' }>) => void;
    readonly lost?: () => void;
  },
): Uplink {
  return {
    open: (listener) =>
      uplink.open({
        opened: () => listener.opened(),
        received: (message) => {
          if (message.type === 'desired') observer.received(message);
          listener.received(message);
        },
        closed: (reason, silentMs) => {
          observer.lost?.();
          listener.closed(reason, silentMs);
        },
      }),
    send: (message) => uplink.send(message),
    reopen: (reason) => uplink.reopen(reason),
    close: () => uplink.close(),
  };
}

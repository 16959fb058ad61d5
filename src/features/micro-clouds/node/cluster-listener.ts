/**
 * Notifies a pool node of the formation updates that arrive over its uplink: from its home while
 * the node is free, and from its cluster later (ADR 0048).
 */

import type { DownMessage } from '../../../core/model/messages/messages.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import type { Formation } from '../core/formation.ts';

export interface ClusterListener {
  formationReceived(formation: Formation): void;
  /** Reports whether the orchestrator is responding to the node. */
  connectionChanged(isConnected: boolean): void;
  /**
   * Reports whether the cluster has lost its link to the home. Only the replica that holds the link
   * can tell.
   */
  homeLinkChanged(isLost: boolean): void;
}

/** Wraps the uplink to observe it. Without a listener, nothing is observed. */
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

/**
 * Wraps a cluster's uplink to its nodes' home, to tell the listener when that link is lost or
 * restored.
 */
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

/**
 * Wraps an uplink to observe desired-state messages and the loss of the link. An open connection is
 * not reported, because a parent that does not know the child accepts the connection but never
 * responds.
 */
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

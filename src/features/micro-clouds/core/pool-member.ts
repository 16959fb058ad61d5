/**
 * A node that has joined as a free node, as the planner of topologies sees it. It may belong to a
 * cluster by now.
 */
import type { Position } from '../../../core/model/spec/service.ts';

export interface PoolMember {
  readonly name: string;
  /**
   * The node's labels, including built-in ones such as `memory`. Null if the orchestrator has
   * restarted since the node left for its cluster.
   */
  readonly labels: Readonly<Record<string, string>> | null;
  readonly position: Position | undefined;
  readonly publicKeyFingerprint: string;
  /** The cluster that the node belongs to or is reserved for. Null if the node is free. */
  readonly cluster: string | null;
  /** The topology of this cluster. */
  readonly topology: string | null;
  /** Whether the node is connected to its home. False while it works in a cluster. */
  readonly isConnected: boolean;
}

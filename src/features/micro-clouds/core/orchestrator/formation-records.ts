/**
 * The records of clusters that were formed from free nodes, at the home of these nodes (ADR 0025).
 * They are stored in snapshots, so their fields keep their names.
 */

import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { Formation } from '../formation.ts';
import type { OperationAction, OperationState } from '../operation.ts';
import type { PlannedCluster } from '../plan-topology.ts';

/** A cluster that exists, is being formed, or is ending. */
export interface FormedCluster {
  readonly topology: string;
  readonly region: string;
  readonly cluster: string;
  readonly formation: Formation;
  /** When the formation got its number. */
  readonly changedAtMs: number;
  /** Whether all members have done their part since then. */
  readonly isSettled: boolean;
  /** How often these members have been told their parts since the cluster was complete. */
  readonly attempts: number;
  /** Nodes that have left. Those that do not know yet have to learn it. */
  readonly former: readonly string[];
  /** Why members cannot do their part. */
  readonly problems: readonly { readonly node: string; readonly reason: string }[];
}

/** A topology as it was before a change. */
export interface FormerTopology {
  readonly resource: ResourceRecord;
  readonly clusters: readonly PlannedCluster[];
}

/** The clusters of a topology as they should be. */
export interface TopologyGoal {
  readonly clusters: readonly PlannedCluster[];
  /** The operation that changes the topology, or has changed it last. */
  readonly operation: string;
  /**
   * Some of the clusters are canaries, which wait until the user promotes or reverts them. The
   * topology would return to this. Null: there are none.
   */
  readonly beforeCanary: FormerTopology | null;
  /**
   * When the topology was deleted without its clusters. They go on as they are, until the topology
   * is applied or deleted again. Both begin with a new goal.
   */
  readonly orphanedAtMs?: number | undefined;
}

/** The cluster that gets another number of nodes. */
export interface ScaledCluster {
  /** As in a ScalingPolicy: `milan/north/m1`. */
  readonly path: string;
  /** How many nodes it should select. */
  readonly count: number;
}

/** A requested change of a topology. */
export interface OperationRecord {
  readonly id: string;
  readonly topology: string;
  readonly action: OperationAction;
  /** Only if the action is `scale`. */
  readonly scaled?: ScaledCluster | undefined;
  readonly state: OperationState;
  /** Why it has failed. */
  readonly reason: string;
  readonly createdAtMs: number;
  readonly endedAtMs: number | null;
  /** What has happened, oldest first. */
  readonly steps: readonly {
    readonly atMs: number;
    readonly subject: string;
    readonly message: string;
  }[];
  /** The queue in which it waits until it begins. */
  readonly queue: string;
  /** Why it could not begin, how often, and when it tries again. Null: it has not tried. */
  readonly postponed: {
    readonly reason: string;
    readonly times: number;
    readonly untilMs: number;
  } | null;
  /** Its clusters end without waiting until their work has moved elsewhere. */
  readonly stopsWork?: boolean;
  /** Operations that succeed or fail together, this one included. Empty: it is alone. */
  readonly together: readonly string[];
  /** If it fails, the topology returns to this. Null: there was none. */
  readonly before: (FormerTopology & Pick<TopologyGoal, 'beforeCanary'>) | null;
}

export function isOpen({ state }: Pick<OperationRecord, 'state'>): boolean {
  return state === 'PENDING' || state === 'IN_PROGRESS';
}

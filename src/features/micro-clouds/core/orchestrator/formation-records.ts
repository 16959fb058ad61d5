/**
 * The records of clusters that were formed from free nodes, at the home of these nodes (ADR 0048).
 * They are stored in snapshots, so their fields keep their names.
 */

import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { Formation } from '../formation.ts';
import type { ScalingUnit } from '../kinds/scaling-policy/schema.ts';
import type { OperationAction, OperationState } from '../operation.ts';
import type { PlannedCluster } from '../plan-topology.ts';

/** A cluster that exists, is being formed or is being dissolved. */
export interface FormedCluster {
  readonly topology: string;
  readonly region: string;
  readonly cluster: string;
  readonly formation: Formation;
  /** When the formation last changed and was given a new number. */
  readonly changedAtMs: number;
  /** Whether all members have assumed their roles since the last change. */
  readonly isSettled: boolean;
  /** Whether the cluster has been closed to data since its founding, so that it cannot have any. */
  readonly wasNeverOpen: boolean;
  /**
   * How many times these members have been sent their roles since the cluster was last complete.
   */
  readonly attempts: number;
  /** Nodes that were removed from the cluster. Some may still have to be notified. */
  readonly former: readonly string[];
  /** The reasons that members have reported for being unable to take their roles. */
  readonly problems: readonly { readonly node: string; readonly reason: string }[];
}

/** A topology as it was before a change. */
export interface FormerTopology {
  readonly resource: ResourceRecord;
  readonly clusters: readonly PlannedCluster[];
}

/** The desired clusters of a topology. */
export interface TopologyGoal {
  readonly clusters: readonly PlannedCluster[];
  /** The operation that changes the topology, or has changed it last. */
  readonly operation: string;
  /**
   * The topology to restore if the user reverts the canary clusters. Null if no canaries are
   * waiting to be promoted or reverted.
   */
  readonly beforeCanary: FormerTopology | null;
  /**
   * When the topology was deleted without its clusters. The clusters keep running unchanged until
   * the topology is applied or deleted again, either of which creates a new goal.
   */
  readonly orphanedAtMs?: number | undefined;
}

/** The cluster or the region whose count changes. */
export interface ScaledCluster {
  /** The path, in the same format as in a ScalingPolicy, such as `milan/north/m1`. */
  readonly path: string;
  readonly unit: ScalingUnit;
  /** How many nodes the cluster should select, or how often the cluster or region should exist. */
  readonly count: number;
}

/** A requested change of a topology. */
export interface OperationRecord {
  readonly id: string;
  readonly topology: string;
  readonly action: OperationAction;
  /** Whether the cleanup policy dissolves the topology, rather than a user. */
  readonly isCleanup?: boolean | undefined;
  /** The cluster being scaled. Set only if the action is `scale`. */
  readonly scaled?: ScaledCluster | undefined;
  /** The labels that the topology had when the operation began. */
  readonly labels: ResourceRecord['labels'];
  readonly state: OperationState;
  /** Why the operation failed. */
  readonly reason: string;
  readonly createdAtMs: number;
  readonly endedAtMs: number | null;
  /** What has happened, oldest first. */
  readonly steps: readonly {
    readonly atMs: number;
    readonly subject: string;
    readonly message: string;
  }[];
  /** The queue in which the operation waits until it starts. */
  readonly queue: string;
  /**
   * Why and how often the operation failed to start, and when it retries. Null before the first
   * attempt.
   */
  readonly postponed: {
    readonly reason: string;
    readonly times: number;
    readonly untilMs: number;
  } | null;
  /** Whether to dissolve the clusters without waiting for their workloads to move elsewhere. */
  readonly stopsWork?: boolean;
  /**
   * Operations that succeed or fail together, including this one. Empty for a standalone operation.
   */
  readonly together: readonly string[];
  /** The topology to restore if the operation fails. Null if it did not exist before. */
  readonly before: (FormerTopology & Pick<TopologyGoal, 'beforeCanary'>) | null;
}

export function isOpen({ state }: Pick<OperationRecord, 'state'>): boolean {
  return state === 'PENDING' || state === 'IN_PROGRESS';
}

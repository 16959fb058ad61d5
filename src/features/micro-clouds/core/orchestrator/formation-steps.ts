/** The leader's decisions about clusters that are formed from free nodes (ADR 0048). */

import type { ReplicaRole } from '../../../../core/model/views/replicas.ts';
import type { Formation, FormationMember } from '../formation.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import type { ScaledCluster } from './formation-records.ts';

/** A planned cluster without its nodes. */
export type ClusterHead = Omit<PlannedCluster, 'members' | 'voters'>;

export type FormationStep =
  /** Reserves the nodes of a topology. */
  | {
      readonly do: 'reserve';
      readonly operation: string;
      readonly clusters: readonly PlannedCluster[];
      /** Whether some of the clusters wait until the user promotes or reverts them. */
      readonly hasCanaries: boolean;
    }
  /** Founds a cluster. If an earlier attempt exists, another member founds it now. */
  | {
      readonly do: 'found';
      readonly topology: string;
      readonly cluster: ClusterHead;
      readonly members: readonly FormationMember[];
      readonly founder: string;
    }
  /** Changes the members of a cluster, or resends their roles. */
  | {
      readonly do: 'changeMembers';
      readonly cluster: ClusterHead;
      readonly members: readonly FormationMember[];
      /** The address at which members can join. Undefined if unchanged. */
      readonly url?: string | undefined;
      /** The highest formation number that the cluster has seen. */
      readonly seenNumber: number;
    }
  /** Closes members to new data, and opens the others. */
  | {
      readonly do: 'setClosed';
      readonly cluster: string;
      readonly closed: Formation['closed'];
      readonly seenNumber: number;
    }
  /** Marks the cluster as settled, because all members have assumed their roles. */
  | { readonly do: 'settle'; readonly cluster: string; readonly number: number }
  /** Drains the home's workloads from a cluster that is about to be dissolved. */
  | { readonly do: 'drainCluster'; readonly cluster: string }
  /** Dissolves the cluster and sends all of its nodes home. */
  | { readonly do: 'endCluster'; readonly cluster: string }
  /** Removes the record of a dissolved cluster. */
  | { readonly do: 'forgetCluster'; readonly cluster: string; readonly number: number }
  /** Starts an operation that replaces lost nodes with other free nodes. */
  | { readonly do: 'replaceNodes'; readonly topology: string; readonly nodes: readonly string[] }
  /** Starts an operation that changes the number of nodes, clusters or regions. */
  | {
      readonly do: 'scale';
      readonly policy: string;
      readonly cluster: ScaledCluster;
      readonly reason: string;
    }
  /** Postpones an operation that cannot get its nodes now, so that it is retried later. */
  | {
      readonly do: 'postponeOperation';
      readonly operation: string;
      readonly reason: string;
      readonly pauseMs: number;
    }
  | { readonly do: 'completeOperation'; readonly operation: string }
  | { readonly do: 'failOperation'; readonly operation: string; readonly reason: string }
  /**
   * Changes a member's role in the orchestrator. This step and the following ones apply inside a
   * formed cluster.
   */
  | { readonly do: 'setReplicaRole'; readonly node: string; readonly role: ReplicaRole }
  /** Removes the replica of a node that is leaving. */
  | { readonly do: 'removeReplica'; readonly node: string }
  /** Forgets a node that has left the cluster, or that its home has removed. */
  | { readonly do: 'dismissNode'; readonly node: string };

export type FormationStepOf<T extends FormationStep['do']> = Extract<FormationStep, { do: T }>;

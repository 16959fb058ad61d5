/** The leader's decisions about clusters that are formed from free nodes (ADR 0025). */

import type { ReplicaRole } from '../../../../core/model/views/replicas.ts';
import type { FormationMember } from '../formation.ts';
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
  /** Begins a cluster. If it has begun before, another member founds it now. */
  | {
      readonly do: 'found';
      readonly topology: string;
      readonly cluster: ClusterHead;
      readonly members: readonly FormationMember[];
      readonly founder: string;
    }
  /** Changes the members of a cluster, or tells them their parts again. */
  | {
      readonly do: 'changeMembers';
      readonly cluster: ClusterHead;
      readonly members: readonly FormationMember[];
      /** Where members can join now. Undefined: as before. */
      readonly url?: string | undefined;
      /** The highest number that the cluster has seen. */
      readonly seenNumber: number;
    }
  /** All members have done their part. */
  | { readonly do: 'settle'; readonly cluster: string; readonly number: number }
  /** The work of the home moves away, because the cluster is to end. */
  | { readonly do: 'drainCluster'; readonly cluster: string }
  /** All nodes go home. */
  | { readonly do: 'endCluster'; readonly cluster: string }
  /** The cluster has ended. */
  | { readonly do: 'forgetCluster'; readonly cluster: string; readonly number: number }
  /** Begins an operation that selects other nodes instead of those that are gone. */
  | { readonly do: 'replaceNodes'; readonly topology: string; readonly nodes: readonly string[] }
  /** Begins an operation that gives a cluster another number of nodes. */
  | {
      readonly do: 'scale';
      readonly policy: string;
      readonly cluster: ScaledCluster;
      readonly reason: string;
    }
  /** The operation cannot get its nodes now, and tries again. */
  | {
      readonly do: 'postponeOperation';
      readonly operation: string;
      readonly reason: string;
      readonly pauseMs: number;
    }
  | { readonly do: 'completeOperation'; readonly operation: string }
  | { readonly do: 'failOperation'; readonly operation: string; readonly reason: string }
  /** In a formed cluster, like the next ones: a member has another part in the orchestrator. */
  | { readonly do: 'setReplicaRole'; readonly node: string; readonly role: ReplicaRole }
  /** A node that leaves is no replica any more. */
  | { readonly do: 'removeReplica'; readonly node: string }
  /** A node has left. */
  | { readonly do: 'dismissNode'; readonly node: string };

export type FormationStepOf<T extends FormationStep['do']> = Extract<FormationStep, { do: T }>;

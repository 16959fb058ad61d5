/** What the leader last observed for each ScalingPolicy, for the policy's view. */
import type { ClusterLoad } from './choose-count.ts';

export interface ScalingStatus {
  /** The cluster's load in whole percent, or null if it is unknown. */
  readonly load: ClusterLoad | null;
  /** Why the number of nodes stays as it is, or what will change it. */
  readonly reason: string;
}

/** The latest status of each ScalingPolicy, keyed by the policy's name. */
export class ScalingStatuses {
  readonly byPolicy = new Map<string, ScalingStatus>();
}

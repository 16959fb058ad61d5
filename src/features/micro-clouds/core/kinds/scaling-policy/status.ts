/** What the leader last observed for each ScalingPolicy, for the policy's view. */
import type { ClusterLoad } from './choose-count.ts';

export interface ScalingStatus {
  /** In whole percent. Null if unknown. */
  readonly load: ClusterLoad | null;
  /** Why the number of nodes stays as it is, or what will change it. */
  readonly reason: string;
}

/** By the name of the policy. */
export class ScalingStatuses {
  readonly byPolicy = new Map<string, ScalingStatus>();
}

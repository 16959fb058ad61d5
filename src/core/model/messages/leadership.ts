/** The leadership among the replicas of an orchestrator, and the HTTP headers that concern it. */

/** Each term has at most one leader. Terms only grow. */
export interface Leadership {
  /** Whether this replica is the leader. Proposals of other replicas are dropped. */
  readonly leads: boolean;
  readonly term: number;
  /** The name of the leader, or null if this replica knows of none. */
  readonly leader: string | null;
  /** With leadership on demand: the names of the replicas that voted for the leader. */
  readonly votes?: readonly string[];
  /**
   * With leadership on demand: the name of the last leader, while the group has nothing to decide.
   */
  readonly quiescedLeader?: string | null;
}

/** The leadership of an orchestrator with a single replica. */
export const ALONE: Leadership = { leads: true, term: 1, leader: null };

/** The outcome of a dropped proposal: either it is never delivered, or this replica cannot tell. */
export type ProposalFate = 'never' | 'unknown';

/** In the response of a follower: the URL of the leader, if it is known. */
export const LEADER_HEADER = 'tendril-leader';

/** Where a replica opens the tunnel that carries the requests that it forwards. */
export const FORWARDING_PATH = '/v1/replicas/forwarding';

/** In a forwarded request: the names of the replicas that forwarded it. */
export const FORWARDED_HEADER = 'tendril-forwarded-by';

/**
 * A request is forwarded at most twice: from a learner to a voter, and from there to the leader.
 */
const HOPS_MAX = 2;

/**
 * Whether `replica` may forward a request without risking a loop. `hops` lists the replicas that
 * have already forwarded it.
 */
export function mayForward(replica: string, hops: readonly string[]): boolean {
  return hops.length < HOPS_MAX && !hops.includes(replica);
}

/** In a response to a user: the URLs of all replicas, separated by spaces. */
export const REPLICAS_HEADER = 'tendril-replicas';

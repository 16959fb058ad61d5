/** The inputs and effects of the SWIM core. */
import type { MemberList } from './member-list.ts';
import type { SwimMessage } from './messages.ts';

export type SwimInput =
  /**
   * The member list has changed. It includes this member, which is given the full list at startup.
   */
  | { readonly type: 'membersChanged'; readonly members: MemberList }
  | { readonly type: 'messageReceived'; readonly from: string; readonly message: SwimMessage }
  /**
   * Another witness, such as an orchestrator with a link to the member, says whether that member is
   * alive.
   */
  | { readonly type: 'vouched'; readonly member: string; readonly isAlive: boolean }
  /** This member is stopping, and needs no further input. */
  | { readonly type: 'leaveRequested' }
  | { readonly type: 'timePassed' };

export type SwimEffect =
  { readonly type: 'send'; readonly to: string; readonly message: SwimMessage } | Verdict;

export type Verdict =
  /** The member was heard of for the first time, or has returned. */
  | { readonly type: 'memberAlive'; readonly member: string }
  | { readonly type: 'memberDead'; readonly member: string }
  /** The member has shut down gracefully. */
  | { readonly type: 'memberLeft'; readonly member: string }
  /** This member knows that all members are alive. Emitted once for each member list. */
  | { readonly type: 'allKnown' };

export interface SwimInit {
  /** The name of this member. */
  readonly name: string;
  readonly members: MemberList;
  /** False only to measure plain SWIM, for comparison (bench/gossip.ts). */
  readonly hasLifeguard: boolean;
}

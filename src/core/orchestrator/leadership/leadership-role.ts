/**
 * How the replicas of an orchestrator share its work. Either the leader does all of it (standing
 * leadership, ADR 0010), or each replica serves children of its own, and the group has a leader
 * only while there is something to decide (leadership on demand, ADR 0011).
 *
 *  - orchestrator/sessions-need-serving: Only a replica that serves has sessions with children, and
 *    only one replica has the session with the parent. To serve is to accept sessions of children.
 */
import type { Leadership } from '../../model/messages/leadership.ts';
import type { PeerReport } from '../../model/messages/peer-report.ts';

export interface LeadershipRole {
  /** Whether children may have their sessions with this replica. */
  readonly isServing: boolean;
  /** Whether this replica keeps the reports of children. */
  readonly isObserving: boolean;
  /** URLs of replicas for the children, in the order in which a child should try them. */
  orchestrators(): readonly string[];
  leadershipChanged(before: Leadership): void;

  // The following members apply only to leadership on demand.

  /**
   * The replica that should lead next while the group is quiesced. Null if that is this replica, or
   * if any replica may lead.
   */
  readonly preferredLeader?: string | null;
  /** Whether the last leader has to learn of changes among this replica's children. */
  readonly reportsWhileQuiesced?: boolean;
  /** A snapshot has replaced the state, and all observations are gone. */
  stateRestored?(): void;
  /** An entry of the log has added or changed a child. */
  childChanged?(child: string): void;
  /** Called after each input while this replica does not lead. */
  requestLeadIfNeeded?(): void;
  /**
   * Keeps the children of other replicas from counting as silent while those replicas are
   * connected.
   */
  refreshChildrenOfPeers?(): void;
  /** Asks for leadership if no replica has the session with the parent. */
  requestLeadForParent?(): void;
  peerReported?(peer: string, report: PeerReport): void;
  peersConnected?(peers: ReadonlySet<string>): void;
}

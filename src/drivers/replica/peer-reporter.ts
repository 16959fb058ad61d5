/**
 * Exchanges reports on children between replicas, for leadership on demand (ADR 0011). A report is
 * attached to each vote. A replica that could not vote, or whose children have changed since, sends
 * its report to the new leader. An elected replica holds reports back until it leads, because they
 * may name children from entries that it has not delivered yet.
 */
import type { GrantedVote } from '../../core/raft/contract.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import type { PeerMessage } from '../../core/raft/messages.ts';
import type { ReplicaLeadership } from './replica-leadership.ts';

export interface PeerReporterComponents {
  readonly leadership: ReplicaLeadership;
  readonly send: (to: ReplicaId, message: PeerMessage) => void;
  /** Returns the report on this replica's children, or null if this replica never has one. */
  readonly attachment: () => Uint8Array | null;
  readonly onReport: (replica: string, attachment: Uint8Array) => void;
  /** Returns the name of a member, or null for any other id. */
  readonly nameOf: (id: ReplicaId) => string | null;
}

export class PeerReporter {
  readonly #components: PeerReporterComponents;
  /** Reports that arrived since this replica was elected. */
  #heldReports: GrantedVote[] = [];
  /**
   * Whether this replica's children have changed since its last report while there was no leader to
   * notify.
   */
  #hasUnsentChange = false;

  constructor(components: PeerReporterComponents) {
    this.#components = components;
  }

  /** Asks the connected replicas for their reports. */
  requestReports(connected: Iterable<ReplicaId>): void {
    const { leadership, send } = this.#components;
    for (const peer of connected) send(peer, { type: 'reportRequest', term: leadership.term });
  }

  /**
   * Sends a report to the leader. With `whileQuiesced`, the report goes to the replica that
   * quiesced the group if there is no leader.
   */
  reportToLeader({ whileQuiesced }: { readonly whileQuiesced: boolean }): void {
    const { otherLeader, otherQuiescedLeader } = this.#components.leadership;
    const to = otherLeader ?? (whileQuiesced ? otherQuiescedLeader : null);
    this.#hasUnsentChange = to === null;
    if (to !== null) this.sendReport(to);
  }

  sendReport(peer: ReplicaId): void {
    const { leadership, send, attachment: report } = this.#components;
    const attachment = report();
    if (attachment !== null) send(peer, { type: 'report', term: leadership.term, attachment });
  }

  /** Called when a vote with the current report is sent. */
  reportSentWithVote(): void {
    this.#hasUnsentChange = false;
  }

  /**
   * Sends a report to the new leader, unless it already received a current one with this replica's
   * vote. `votedFor` is this replica's vote in the current term.
   */
  leadershipChanged(
    leader: ReplicaId | null,
    votedFor: ReplicaId | null,
    votes: readonly GrantedVote[],
  ): void {
    this.#heldReports = [...votes];
    if (leader !== null && (votedFor !== leader || this.#hasUnsentChange))
      this.reportToLeader({ whileQuiesced: false });
  }

  receive(vote: GrantedVote): void {
    if (this.#components.leadership.isElected) this.#heldReports.push(vote);
    else this.#pass(vote);
  }

  /** Called when this replica starts to lead. */
  startedLeading(): void {
    for (const vote of this.#heldReports.splice(0)) this.#pass(vote);
  }

  #pass({ voter, attachment }: GrantedVote): void {
    const name = this.#components.nameOf(voter);
    if (attachment !== null && name !== null) this.#components.onReport(name, attachment);
  }
}

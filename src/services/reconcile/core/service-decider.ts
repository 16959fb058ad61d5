/**
 * The leader's decisions. All services that need one are decided together, in one log entry.
 *
 *  - orchestrator/one-round-in-flight: One round of decisions is in flight at a time, so no two
 *    rounds decide on the same facts.
 */

import type { DecidedBy } from '../../../core/model/views/decisions.ts';
import { unseenLostAfterMs } from '../../../core/orchestrator/children/failure-detection.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ProposalTracker } from '../../../core/orchestrator/leadership/proposal-tracker.ts';
import type { Decider } from '../../../core/orchestrator/rounds.ts';
import type { Command, Decision } from '../../../core/orchestrator/state/commands.ts';
import { placeWithRequest } from './first-placement.ts';
import { LOOP_WARNING } from './loop-back-off.ts';
import type { ReconcileQueue } from './reconcile-queue.ts';

type PendingRequests = Pick<ProposalTracker, 'takeSoleRequest'>;

export class ServiceDecider implements Decider {
  readonly #context: OrchestratorContext;
  readonly #queue: ReconcileQueue;
  readonly #proposals: PendingRequests;
  #hadOtherLeader = false;

  constructor(context: OrchestratorContext, queue: ReconcileQueue, proposals: PendingRequests) {
    this.#context = context;
    this.#queue = queue;
    this.#proposals = proposals;
  }

  get isAnyDue(): boolean {
    return this.#queue.isAnyDue(this.#context.nowMs, this.#unseenLostAfterMs);
  }

  decide(): Command | null {
    const { nowMs, state } = this.#context;
    const due = this.#queue.next(nowMs, this.#unseenLostAfterMs);
    const decisions = due.length > 0 ? due : this.#placeRequested();
    if (decisions.length === 0) return null;
    return { type: 'decide', by: this.#decidedBy(), tip: state.decisions.tip, decisions };
  }

  #placeRequested(): Decision[] {
    const { nowMs, state } = this.#context;
    const request = this.#proposals.takeSoleRequest();
    if (request === null) return [];
    return placeWithRequest(state, request, nowMs, (service) =>
      this.#queue.placeNew(service, nowMs, this.#unseenLostAfterMs),
    );
  }

  roundCommitted(): void {
    for (const { key } of this.#queue.roundCommitted())
      this.#context.addEvent({
        level: 'warning',
        subject: `service/${key}`,
        message: LOOP_WARNING,
      });
  }

  roundDropped(): void {
    this.#queue.touchAll();
  }

  /**
   * Called when this replica becomes the leader. `hadOtherLeader` is true if another replica led
   * before, in which case the children already know where to connect.
   */
  leadTaken(hadOtherLeader: boolean): void {
    this.#hadOtherLeader = hadOtherLeader;
  }

  get #unseenLostAfterMs(): number {
    return unseenLostAfterMs(this.#context.state.children.size, this.#hadOtherLeader);
  }

  #decidedBy(): DecidedBy {
    const { init, leadership, nowMs, observations } = this.#context;
    const { term, leader, votes = [] } = leadership;
    const loads = votes.map((voter) => ({
      voter,
      load: voter === leader ? observations.peerReport(nowMs).load : observations.loadOf(voter),
    }));
    return { term, leader: leader ?? init.name, votes: loads };
  }
}

/**
 * The leader's decisions. All services that need one are decided together, in one log entry.
 *
 *  I1. One round of decisions is in flight at a time, so no two rounds decide on the same facts.
 */
import type { DecidedBy } from '../../../core/model/views/decisions.ts';
import { unseenLostAfterMs } from '../../../core/orchestrator/children/failure-detection.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ProposalTracker } from '../../../core/orchestrator/leadership/proposal-tracker.ts';
import type { Rounds } from '../../../core/orchestrator/rounds.ts';
import type { Command, LoggedCommand } from '../../../core/orchestrator/state/commands.ts';
import type { ReconcileQueue } from './reconcile-queue.ts';

export class DecisionRounds implements Rounds {
  readonly #context: OrchestratorContext;
  readonly #queue: ReconcileQueue;
  readonly #proposals: ProposalTracker;
  #inFlight: { readonly proposal: number; readonly logged: LoggedCommand } | null = null;
  /** The log has dropped a round. Until time passes, it would drop the next one too. */
  #isPaused = false;
  #hadOtherLeader = false;

  constructor(context: OrchestratorContext, queue: ReconcileQueue, proposals: ProposalTracker) {
    this.#context = context;
    this.#queue = queue;
    this.#proposals = proposals;
  }

  get isAnyDue(): boolean {
    return this.#queue.isAnyDue(this.#context.nowMs, this.#unseenLostAfterMs);
  }

  decide(): void {
    if (this.#inFlight !== null || this.#isPaused) return;
    const { nowMs, state } = this.#context;
    const decisions = this.#queue.next(nowMs, this.#unseenLostAfterMs);
    if (decisions.length === 0) return;
    const command: Command = {
      type: 'decide',
      by: this.#decidedBy(),
      tip: state.decisions.tip,
      decisions,
    };
    const proposal = this.#proposals.propose(command);
    this.#inFlight = { proposal, logged: { atMs: nowMs, command } };
  }

  /**
   * Returns the command of the round in flight. Its proposer need not decode it again, which is the
   * slowest part of applying it.
   */
  commandOf(proposal: number | undefined): LoggedCommand | null {
    return this.#inFlight?.proposal === proposal ? (this.#inFlight?.logged ?? null) : null;
  }

  committed(proposal: number): void {
    if (proposal === this.#inFlight?.proposal) this.#inFlight = null;
  }

  dropped(proposal: number): void {
    if (proposal !== this.#inFlight?.proposal) return;
    this.#inFlight = null;
    this.#isPaused = true;
    this.#queue.touchAll();
  }

  resume(): void {
    this.#isPaused = false;
  }

  /** `hadOtherLeader`: another replica led before, so the children know where to go. */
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

/**
 * The leader proposes its decisions in rounds. Each topic, such as services or tasks, has a
 * `Decider`, and `Rounds` keeps one round of that topic in flight
 * (orchestrator/one-round-in-flight).
 */
import type { ProposalTracker } from './leadership/proposal-tracker.ts';
import type { Command, LoggedCommand } from './state/commands.ts';

export interface Decider {
  /**
   * Whether `decide` would return a command. With leadership on demand, the replica then requests
   * leadership.
   */
  readonly isAnyDue: boolean;
  /** Returns the next round, or null. Called on the leader, while no round is in flight. */
  decide(): Command | null;
  /** Called on every replica twice a second, and whenever the leadership changes. */
  recheck?(): void;
  roundCommitted?(): void;
  /** The log has dropped the round, so its decisions have to be made again. */
  roundDropped?(): void;
}

export class Rounds {
  readonly #decider: Decider;
  readonly #proposals: Pick<ProposalTracker, 'propose'>;
  #inFlight: { readonly proposal: number; readonly logged: LoggedCommand } | null = null;
  /**
   * Set after the log has dropped a round. The log would drop the next one too, so nothing is
   * proposed until `resume` is called.
   */
  #isPaused = false;

  constructor(decider: Decider, proposals: Pick<ProposalTracker, 'propose'>) {
    this.#decider = decider;
    this.#proposals = proposals;
  }

  get isAnyDue(): boolean {
    return this.#decider.isAnyDue;
  }

  decide(nowMs: number): void {
    if (this.#inFlight !== null || this.#isPaused) return;
    const command = this.#decider.decide();
    if (command === null) return;
    const proposal = this.#proposals.propose(command);
    this.#inFlight = { proposal, logged: { atMs: nowMs, command } };
  }

  /**
   * Returns the entry of the round in flight if it belongs to `proposal`, so that the proposer can
   * skip the slow decoding of its own entry.
   */
  entryOf(proposal: number | undefined): LoggedCommand | null {
    return this.#inFlight?.proposal === proposal ? (this.#inFlight?.logged ?? null) : null;
  }

  committed(proposal: number): void {
    if (proposal !== this.#inFlight?.proposal) return;
    this.#inFlight = null;
    this.#decider.roundCommitted?.();
  }

  dropped(proposal: number): void {
    if (proposal !== this.#inFlight?.proposal) return;
    this.#inFlight = null;
    this.#isPaused = true;
    this.#decider.roundDropped?.();
  }

  resume(): void {
    this.#isPaused = false;
    this.#decider.recheck?.();
  }
}

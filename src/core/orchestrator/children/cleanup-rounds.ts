/** The leader looks once a minute for what the policy no longer keeps (cleanup.ts). */
import { ClockProbation } from '../../base/deadlines.ts';
import type { OrchestratorContext } from '../context.ts';
import type { ProposalTracker } from '../leadership/proposal-tracker.ts';
import type { ParentSession } from '../parent/parent-session.ts';
import type { Rounds } from '../rounds.ts';
import { type CleanupStep, decideCleanup } from './cleanup.ts';

const CHECK_MS = 60_000;

export class CleanupRounds implements Rounds {
  readonly #context: OrchestratorContext;
  readonly #proposals: ProposalTracker;
  readonly #parent: ParentSession;
  readonly #probation = new ClockProbation(CHECK_MS);
  #inFlight: number | null = null;
  /** Whether the last check has found anything. */
  #isDue = false;
  #checkedMs = 0;

  constructor(context: OrchestratorContext, proposals: ProposalTracker, parent: ParentSession) {
    this.#context = context;
    this.#proposals = proposals;
    this.#parent = parent;
  }

  /** On demand, another replica may have done it since. */
  get isAnyDue(): boolean {
    return this.#isDue && this.#steps().length > 0;
  }

  decide(): void {
    if (this.#inFlight !== null || !this.#isDue) return;
    this.#isDue = false;
    const steps = this.#steps();
    if (steps.length > 0) this.#inFlight = this.#proposals.propose({ type: 'cleanUp', steps });
  }

  committed(proposal: number): void {
    if (proposal === this.#inFlight) this.#inFlight = null;
  }

  /** The next check finds the same again. */
  dropped(proposal: number): void {
    this.committed(proposal);
  }

  /** Called every half second. */
  resume(): void {
    const { nowMs } = this.#context;
    if (Math.abs(nowMs - this.#checkedMs) < CHECK_MS) return;
    this.#checkedMs = nowMs;
    this.#isDue = this.#steps().length > 0;
  }

  #steps(): readonly CleanupStep[] {
    const { nowMs, state } = this.#context;
    const { imageRetentionMs: retentionMs } = this.#parent;
    this.#probation.note(nowMs);
    const steps = decideCleanup(this.#context, nowMs, this.#probation);
    return retentionMs === undefined || retentionMs === state.parentImageRetentionMs
      ? steps
      : [...steps, { do: 'setParentImages', retentionMs }];
  }
}

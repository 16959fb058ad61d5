/** Once a minute, the leader looks for what has expired under the cleanup policy (cleanup.ts). */

import type { OrchestratorContext } from '../context.ts';
import type { FeatureController } from '../feature.ts';
import type { ParentSession } from '../parent/parent-session.ts';
import type { Decider } from '../rounds.ts';
import type { Command } from '../state/commands.ts';
import type { CleanupStep } from './cleanup.ts';

const CHECK_MS = 60_000;

export class CleanupDecider implements Decider {
  readonly #context: OrchestratorContext;
  readonly #parent: ParentSession;
  readonly #features: readonly FeatureController[];
  /** Whether the last check found anything to clean up. */
  #isDue = false;
  #checkedMs = 0;

  constructor(
    context: OrchestratorContext,
    parent: ParentSession,
    features: readonly FeatureController[],
  ) {
    this.#context = context;
    this.#parent = parent;
    this.#features = features;
  }

  /**
   * Whether there is anything to clean up. This repeats the check, because with leadership on
   * demand another replica may have cleaned up in the meantime.
   */
  get isAnyDue(): boolean {
    return this.#isDue && this.#steps().length > 0;
  }

  decide(): Command | null {
    if (!this.#isDue) return null;
    this.#isDue = false;
    const steps = this.#steps();
    return steps.length > 0 ? { type: 'cleanUp', steps } : null;
  }

  recheck(): void {
    const { nowMs } = this.#context;
    if (Math.abs(nowMs - this.#checkedMs) < CHECK_MS) return;
    this.#checkedMs = nowMs;
    this.#isDue = this.#steps().length > 0;
  }

  #steps(): readonly CleanupStep[] {
    const { state } = this.#context;
    const { imageRetentionMs: retentionMs } = this.#parent;
    const steps = this.#features.flatMap((feature) => feature.findExpired?.() ?? []);
    return retentionMs === undefined || retentionMs === state.parentImageRetentionMs
      ? steps
      : [...steps, { do: 'setParentImages', retentionMs }];
  }
}

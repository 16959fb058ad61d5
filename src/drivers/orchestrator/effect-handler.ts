/** How a feature does the I/O that its controller asks for (`src/features/replica.ts`). */
import type { FeatureEffect, FeatureInput } from '../../features/orchestrator.ts';

export interface EffectHandler {
  /**
   * Receives the effects of all features, and ignores the types that it does not know. `respond`
   * gives the result to the core.
   */
  carryOut(effect: FeatureEffect, respond: (input: FeatureInput) => void): void;
  /** Cancels the work that is in progress. */
  close(): void;
}

/** How a feature does the I/O that its controller asks for (`src/features/effects.ts`). */
import type { SecretCipher } from '../../core/model/spec/secrets.ts';
import type { FeatureEffect, FeatureInput } from '../../features/orchestrator.ts';
import type { Clock } from '../../ports/clock.ts';

export interface EffectHandler {
  /**
   * Receives the effects of all features, and ignores the types that it does not know. `respond`
   * gives the result to the core.
   */
  carryOut(effect: FeatureEffect, respond: (input: FeatureInput) => void): void;
  /** Cancels the work that is in progress. */
  close(): void;
}

export type CreateEffectHandler = (components: {
  readonly clock: Clock;
  /** Returns null while this replica does not have the key of the voters. */
  readonly cipher: () => SecretCipher | null;
}) => EffectHandler;

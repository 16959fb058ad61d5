/**
 * Records in the log that a token has expired, so that a clock that is behind cannot revive it
 * (ADR 0013). This takes one entry for each expiry, and none while no token expires.
 *
 *  - access/expiry-is-final: A token that has expired under a trusted clock stays expired,
 *    whatever the clock shows later.
 *  - access/lifetime-is-steady: Setting the clock back does not extend the life of a token.
 *  - access/no-lasting-lockout: A clock that jumps years ahead does not end the tokens that it
 *    skips, and no clock ends the last administrator's token for good.
 */
import type { UserToken } from '../../access/access-index.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import type { OrchestratorContext } from '../context.ts';
import type { Decider } from '../rounds.ts';
import type { Command } from '../state/commands.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf } from './access-state.ts';
import { findRecoveryToken } from './administrators.ts';

/**
 * An expiry that is this recent is recorded even under a clock that is not trusted yet, as after a
 * power cut. A clock that is wrong thus ends only the tokens that expire in this one period.
 */
const RECENT_MS = 7 * 86_400_000;

export class TokenExpiryDecider implements Decider {
  readonly #context: OrchestratorContext;
  #isDue = false;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  get isAnyDue(): boolean {
    return this.#isDue && this.#findExpired().length > 0;
  }

  decide(): Command | null {
    if (!this.#isDue) return null;
    this.#isDue = false;
    const ids = this.#findExpired();
    return ids.length > 0 ? { type: 'tokensExpired', ids } : null;
  }

  recheck(): void {
    this.#isDue = this.#findExpired().length > 0;
  }

  #findExpired(): readonly string[] {
    const { clock, nowMs, state } = this.#context;
    const isDue = ({ createdAtMs, expiresAtMs, isExpired }: TokenRecord | UserToken) =>
      !isExpired &&
      expiresAtMs !== null &&
      nowMs >= expiresAtMs &&
      (nowMs - expiresAtMs <= RECENT_MS || clock.hasWitnessed(expiresAtMs, createdAtMs));
    // Only for own tokens, because the clock knows nothing about the timestamps of the parent.
    const isOverdue = ({ createdAtMs, expiresAtMs, isExpired }: TokenRecord) =>
      !isExpired &&
      expiresAtMs !== null &&
      nowMs < expiresAtMs &&
      clock.ageOf(createdAtMs) >= expiresAtMs - createdAtMs;
    const ids: string[] = [];
    for (const token of state.tokens.values())
      if (isDue(token) || isOverdue(token)) ids.push(token.id);
    for (const token of accessIndexOf(state).tokens.values())
      if (token.owner.level > 0 && isDue(token)) ids.push(token.id);
    if (ids.length === 0) return ids;
    const spared = findRecoveryToken(state, nowMs, new Set(ids));
    return ids.filter((id) => id !== spared?.id);
  }
}

export function recordExpiries(state: OrchestratorState, ids: readonly string[]): void {
  for (const id of ids) {
    const token = state.tokens.get(id);
    if (token) state.tokens.set(id, { ...token, isExpired: true });
  }
  state.access.expireTokens(new Set(ids));
}

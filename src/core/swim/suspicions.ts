/**
 * The time that suspected members have to refute the suspicion. It grows with the logarithm of the
 * number of members, because a refutation has to spread. It is long at first and shrinks with each
 * other member that confirms the suspicion (Lifeguard, "local health aware suspicion").
 */
import type { LocalHealth } from './local-health.ts';
import { CONFIRMATIONS, SUSPICION_MS, UNCONFIRMED_FACTOR } from './timing.ts';

interface Suspicion {
  readonly sinceMs: number;
  /** The members whose own probes have failed. */
  readonly witnesses: Set<number>;
  /** Another member has declared the suspected one dead. */
  isConfirmed: boolean;
}

export class Suspicions {
  readonly #health: LocalHealth;
  readonly #longestFactor: number;
  readonly #all = new Map<number, Suspicion>();
  #shortestMs = SUSPICION_MS;
  /** The number of confirmations that the current members can give. */
  #expected = 0;

  constructor(health: LocalHealth, hasLifeguard: boolean) {
    this.#health = health;
    this.#longestFactor = hasLifeguard ? UNCONFIRMED_FACTOR : 1;
  }

  /** Ends all suspicions. */
  reset(members: number): void {
    this.#all.clear();
    this.#shortestMs = SUSPICION_MS * Math.max(1, Math.log10(members));
    // Neither this member nor the suspected one can confirm.
    this.#expected = Math.min(CONFIRMATIONS, Math.max(0, members - 2));
  }

  start(member: number, nowMs: number): void {
    this.#all.set(member, { sinceMs: nowMs, witnesses: new Set(), isConfirmed: false });
  }

  end(member: number): void {
    this.#all.delete(member);
  }

  /** Returns whether the witness is new, and so can shorten the suspicion timeout. */
  addWitness(member: number, witness: number): boolean {
    const suspicion = this.#all.get(member);
    if (!suspicion || suspicion.witnesses.has(witness)) return false;
    if (suspicion.witnesses.size > this.#expected) return false;
    suspicion.witnesses.add(witness);
    return true;
  }

  confirm(member: number): void {
    const suspicion = this.#all.get(member);
    if (suspicion) suspicion.isConfirmed = true;
  }

  /** The members that have not refuted in time. */
  due(nowMs: number): readonly number[] {
    if (this.#all.size === 0) return [];
    return [...this.#all]
      .filter(([, suspicion]) => this.#endMs(suspicion) <= nowMs)
      .map(([member]) => member);
  }

  nextEndMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const suspicion of this.#all.values()) nextMs = Math.min(nextMs, this.#endMs(suspicion));
    return nextMs;
  }

  #endMs({ sinceMs, witnesses, isConfirmed }: Suspicion): number {
    // The first witness raises the suspicion, and the others confirm it.
    const confirmations = Math.max(0, witnesses.size - 1);
    const expected = this.#expected;
    // A suspicion that several others have confirmed does not depend on this member's local health.
    if (isConfirmed || (expected > 0 && confirmations >= expected))
      return sinceMs + this.#shortestMs;
    const share = expected === 0 ? 1 : Math.log(confirmations + 1) / Math.log(expected + 1);
    const factor = this.#longestFactor - (this.#longestFactor - 1) * share;
    return sinceMs + this.#shortestMs * factor * this.#health.factor;
  }
}

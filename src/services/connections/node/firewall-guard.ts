/**
 * Decides when the rules of a node are compared with the kernel's (ADR 0055): soon after any change
 * of the firewall, and rarely otherwise.
 */
import type { Clock } from '../../../ports/clock.ts';
import type { NetworkRules } from '../../../ports/network-rules.ts';

/** A firewall reload has several steps, which this delay merges into one check. */
const AFTER_CHANGE_MS = 1_000;
/** The polling interval while the watch may not be working, and after a failure. */
const POLL_MS = 5_000;
/** The polling interval while the watch is working, in case it misses a change. */
const IDLE_MS = 60_000;

export interface FirewallGuardComponents {
  readonly clock: Clock;
  readonly rules: Pick<NetworkRules, 'watch'>;
  /** Restores the rules if they differ. Resolves to false if that has failed. */
  readonly repair: () => Promise<boolean>;
}

export class FirewallGuard {
  readonly #components: FirewallGuardComponents;
  #isNeeded = false;
  #stopWatch: (() => void) | null = null;
  #timer: { readonly atMs: number; readonly cancel: () => void } | null = null;

  constructor(components: FirewallGuardComponents) {
    this.#components = components;
  }

  /** Turns the guard on or off. While it is off, it runs no timer and no watch. */
  setNeeded(isNeeded: boolean): void {
    this.#isNeeded = isNeeded;
    if (isNeeded) {
      this.#watch();
      return;
    }
    this.#stopWatch?.();
    this.#timer?.cancel();
    this.#stopWatch = null;
    this.#timer = null;
  }

  /** Call this after a write has failed. */
  checkSoon(): void {
    this.#checkWithin(POLL_MS);
  }

  #watch(): void {
    if (this.#stopWatch !== null) return;
    this.#checkWithin(POLL_MS); // for changes before the watch has begun
    this.#stopWatch = this.#components.rules.watch({
      changed: () => this.#checkWithin(AFTER_CHANGE_MS),
      ended: () => {
        this.#stopWatch = null;
        this.#checkWithin(POLL_MS);
      },
    });
  }

  #checkWithin(delayMs: number): void {
    const { clock, repair } = this.#components;
    const atMs = clock.elapsedMs() + delayMs;
    if (!this.#isNeeded || (this.#timer !== null && this.#timer.atMs <= atMs)) return;
    this.#timer?.cancel();
    const cancel = clock.startTimer(delayMs, () => {
      this.#timer = null;
      this.#watch();
      void repair().then((isDone) => this.#checkWithin(isDone ? IDLE_MS : POLL_MS));
    });
    this.#timer = { atMs, cancel };
  }
}

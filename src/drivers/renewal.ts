/** Renews one certificate before it expires, and tries again after a failure. */
import type { MachineLoop, ProbeHandle } from '../async/machine-loop.ts';
import type { Random } from '../core/base/prng.ts';
import { renewAtMs, renewRetryDelayMs, type Validity } from '../core/model/messages/renewal.ts';
import type { Clock } from '../ports/clock.ts';

/**
 * How often to compare the current date with the renewal date. A single long timer would miss
 * changes of the system clock.
 */
const CHECK_INTERVAL_MS = 5_000;

/**
 * The minimum time between two renewals. If the issuer's clock is behind, each new certificate may
 * be due immediately.
 */
const PAUSE_MS = 5_000;

export interface RenewalComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly random: Random;
  /** Renews the certificate, and returns the validity of the new one. */
  readonly renew: () => Promise<Validity>;
  readonly onFailure: (error: unknown) => void;
}

export class Renewal {
  readonly #components: RenewalComponents;
  readonly #jitter: number;
  readonly #checkIntervalMs: number;
  #validity: Validity;
  /** The earliest time for the next attempt, on the monotonic clock. */
  #pausedUntilMs = 0;
  #failures = 0;
  #probe: ProbeHandle | undefined;

  constructor(
    components: RenewalComponents,
    validity: Validity,
    checkIntervalMs = CHECK_INTERVAL_MS,
  ) {
    this.#checkIntervalMs = checkIntervalMs;
    this.#components = components;
    this.#jitter = components.random.next();
    this.#validity = validity;
  }

  start(): void {
    this.#probe = this.#components.loop.add({
      subject: 'the certificate',
      everyMs: this.#checkIntervalMs,
      run: () => (this.#leftMs() > 0 ? void this.#wakeWhenDue() : this.#renewNow()),
    });
    this.#wakeWhenDue();
  }

  /** Stops renewing. A renewal in progress still completes. */
  stop(): void {
    this.#probe?.remove();
  }

  #leftMs(): number {
    const { clock } = this.#components;
    const dueInMs = renewAtMs(this.#validity, this.#jitter) - clock.nowMs();
    return Math.max(dueInMs, this.#pausedUntilMs - clock.elapsedMs());
  }

  /** Never at once, because `start` may be called from a constructor. */
  #wakeWhenDue(): void {
    this.#probe?.wake(Math.max(1, this.#leftMs()));
  }

  async #renewNow(): Promise<void> {
    const { clock, random, renew, onFailure } = this.#components;
    try {
      const { notAfterMs } = await renew();
      // Take the issue time from this machine's clock, which may differ from the issuer's.
      this.#validity = { issuedAtMs: clock.nowMs(), notAfterMs };
      this.#pausedUntilMs = clock.elapsedMs() + PAUSE_MS;
      this.#failures = 0;
    } catch (error) {
      onFailure(error);
      const pauseMs = renewRetryDelayMs(
        this.#validity,
        clock.nowMs(),
        random.next(),
        ++this.#failures,
      );
      this.#pausedUntilMs = clock.elapsedMs() + pauseMs;
    }
    this.#wakeWhenDue();
  }
}

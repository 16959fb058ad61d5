/**
 * The base of every simulated world: virtual time, one random generator and a trace. A run depends
 * on its knobs alone, because everything that an event causes has ended before the next event.
 */

import { Prng } from '../../core/base/prng.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { VirtualClock } from '../memory/clock.ts';
import { SimulationFailure } from './failure.ts';
import { Trace } from './trace.ts';

const EVENTS_AT_ONCE_MAX = 50_000;
const REASONS_REPORTED = 8;

export interface WorldKnobs {
  readonly seed: number;
  /** The time that one sync of a disk takes. */
  readonly syncMs: number;
}

export interface RunSummary<Knobs> {
  readonly knobs: Knobs;
  /** The same for every run with these knobs. */
  readonly digest: string;
  readonly events: number;
  readonly simulatedMs: number;
}

export abstract class SimulatedWorld<Knobs extends WorldKnobs = WorldKnobs> {
  readonly knobs: Knobs;
  readonly clock: VirtualClock;
  readonly random: Prng;
  readonly trace: Trace;
  #events = 0;
  #eventsAtOnce = 0;
  #failure: unknown = null;

  constructor(knobs: Knobs, print: Print, startMs = 0) {
    this.knobs = knobs;
    this.clock = new VirtualClock(startMs);
    this.random = new Prng(knobs.seed ^ 0x5eed);
    this.trace = new Trace(this.clock, print);
  }

  /** If the run fails, the error has the knobs and the last events. */
  async play<Result extends object>(
    run: () => Promise<Result>,
  ): Promise<Result & RunSummary<Knobs>> {
    const { knobs, clock, trace } = this;
    const startMs = clock.nowMs();
    try {
      const result = await run();
      const simulatedMs = clock.nowMs() - startMs;
      return { ...result, knobs, digest: trace.digest(), events: this.#events, simulatedMs };
    } catch (error) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      const lines = [
        `seed ${knobs.seed} fails with ${JSON.stringify(knobs)}`,
        ...trace.last(),
        text,
      ];
      throw new SimulationFailure(lines.join('\n'), { cause: error });
    }
  }

  async run(ms: number): Promise<void> {
    const endMs = this.clock.nowMs() + ms;
    while ((this.clock.nextAtMs() ?? Infinity) <= endMs) await this.#runNext();
    this.clock.advance(endMs - this.clock.nowMs());
  }

  /** Lets time pass until the condition holds. Fails if it does not within `limitMs`. */
  async until(
    holds: () => boolean,
    limitMs: number,
    condition: string | (() => string),
  ): Promise<void> {
    const endMs = this.clock.nowMs() + limitMs;
    while (!holds()) {
      if ((this.clock.nextAtMs() ?? Infinity) > endMs)
        throw new SimulationFailure(
          `not within ${limitMs / 1000} s: ${typeof condition === 'string' ? condition : condition()}`,
        );
      await this.#runNext();
    }
  }

  /** Lets time pass until there has been no reason against it for `restMs`. */
  async settle(
    whyNot: () => readonly string[],
    { withinMs, restMs, everyMs }: Readonly<Record<'withinMs' | 'restMs' | 'everyMs', number>>,
  ): Promise<void> {
    let reasons: readonly string[] = ['nothing has happened'];
    let checkAtMs = 0;
    let settledAtMs: number | null = null;
    const hasSettled = (): boolean => {
      const nowMs = this.clock.nowMs();
      if (nowMs < checkAtMs) return false;
      checkAtMs = nowMs + everyMs;
      reasons = whyNot();
      settledAtMs = reasons.length === 0 ? (settledAtMs ?? nowMs) : null;
      return settledAtMs !== null && nowMs - settledAtMs >= restMs;
    };
    const report = () => `it has not settled:\n${reasons.slice(0, REASONS_REPORTED).join('\n')}`;
    await this.until(hasSettled, withinMs, report);
  }

  /** Ends the run with this error after the present event. */
  fail(error: unknown): void {
    this.#failure ??= error;
  }

  /** Checks the invariants after each event. */
  protected checkAfterEvent(): void {}

  async #runNext(): Promise<void> {
    const beforeMs = this.clock.nowMs();
    this.clock.runNext();
    this.#events += 1;
    this.#eventsAtOnce = this.clock.nowMs() === beforeMs ? this.#eventsAtOnce + 1 : 0;
    // An immediate runs after all microtasks, so every promise that the event settled is handled.
    await new Promise((resolve) => setImmediate(resolve));
    if (this.#eventsAtOnce > EVENTS_AT_ONCE_MAX)
      throw new SimulationFailure('livelock: events follow each other without any time passing');
    this.checkAfterEvent();
    if (this.#failure !== null) throw this.#failure;
  }
}

/** What happened in one journey, and the first violation. */
import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../../rig/until.ts';
import { WAIT_LIMIT_MS } from './machine.ts';

/** Some conditions query the root or a database, so they are polled slowly. */
const POLL_MS = 250;

export class Timeline {
  readonly lines: string[] = [];
  readonly #path: string;
  readonly #waitLimitMs: number;
  readonly #startMs = Date.now();
  #violation: Error | null = null;

  /** The lines also go to the file at `path`, for `tail -f`. */
  constructor(path: string, waitLimitMs = WAIT_LIMIT_MS) {
    this.#waitLimitMs = waitLimitMs;
    this.#path = path;
  }

  /** Formats a time as seconds since the start of the journey. */
  formatTime(atMs: number): string {
    return ((atMs - this.#startMs) / 1000).toFixed(1).padStart(6);
  }

  note(text: string): void {
    const line = `${this.formatTime(Date.now())}  ${text}`;
    this.lines.push(line);
    appendFileSync(this.#path, `${line}\n`);
  }

  /** Fails the journey at its next wait. */
  reportViolation(text: string): void {
    this.note(`VIOLATION ${text}`);
    this.#violation ??= new Error(text);
  }

  throwIfViolated(): void {
    if (this.#violation) throw this.#violation;
  }

  /** Repeats `attempt` until it succeeds. Throws its last error at the limit, or a violation. */
  async retry<Result>(goal: string, attempt: () => Promise<Result>): Promise<Result> {
    const tryOnce = async () => {
      if (this.#violation) return { violation: this.#violation };
      try {
        return { result: await attempt() };
      } catch (error) {
        await delay(POLL_MS);
        throw error;
      }
    };
    const outcome = await until(goal, tryOnce, this.#waitLimitMs);
    if (outcome.violation) throw outcome.violation;
    return outcome.result;
  }

  /** Waits for something that a fault may prevent, and continues without it after `limitMs`. */
  async waitAtMost(limitMs: number, holds: () => boolean): Promise<void> {
    const endMs = Date.now() + limitMs;
    while (!holds() && Date.now() < endMs) await delay(20);
  }

  /** Waits until `findProblems` returns none. */
  waitFor(goal: string, findProblems: () => string[] | Promise<string[]>): Promise<void> {
    return this.retry(goal, async () => {
      const problems = await findProblems();
      if (problems.length > 0) throw new Error(problems.join('; '));
    });
  }
}

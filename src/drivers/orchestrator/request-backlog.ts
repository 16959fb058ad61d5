/**
 * Back-pressure for the clients of a busy orchestrator (ADR 0010). The limit is a waiting time, so
 * it fits any machine, and it applies to each sender, so one client cannot shut out the others.
 */
import { limits } from '../../core/base/limits/limits.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import type { Clock } from '../../ports/clock.ts';

export class RequestBacklog {
  readonly #clock: Pick<Clock, 'elapsedMs'>;
  /** The requests that wait for their commit, by sender, oldest first. */
  readonly #bySender = new Map<string, Set<{ readonly sinceMs: number }>>();

  constructor(clock: Pick<Clock, 'elapsedMs'>) {
    this.#clock = clock;
  }

  /** Returns null if the sender may add another request. */
  refusalFor(sender: string): RequestRefusal | null {
    const waiting = this.#bySender.get(sender);
    if (!waiting || waiting.size < limits.backlogRequests) return null;
    const [oldest] = waiting;
    if (!oldest || this.#clock.elapsedMs() - oldest.sinceMs <= limits.backlogMs) return null;
    const what = `the orchestrator is busy with ${waiting.size} earlier requests of ${sender}, and has not accepted this one`;
    return { code: 'unavailable', what, details: [] };
  }

  /** Counts a request until `response` resolves. */
  add(sender: string, response: Promise<unknown>): void {
    const waiting = this.#bySender.get(sender) ?? new Set();
    const request = { sinceMs: this.#clock.elapsedMs() };
    this.#bySender.set(sender, waiting.add(request));
    void response.then(() => {
      waiting.delete(request);
      if (waiting.size === 0) this.#bySender.delete(sender);
    });
  }
}

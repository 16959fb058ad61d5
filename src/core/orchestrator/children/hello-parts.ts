/**
 * Collects the parts of large hellos (docs/reference/uplink.md). A hello takes effect only once it
 * is complete, because any instance that it does not list counts as gone.
 *
 * Invariants:
 *  - reports/bounded-hello: The parts of a hello take no more memory than the session takes
 *    afterwards: one report for each instance that exists. A hello that never completes is
 *    abandoned.
 */
import { limits } from '../../base/limits/limits.ts';
import type { Hello, InstanceReport, UpMessage } from '../../model/messages/messages.ts';

interface UnfinishedHello {
  readonly first: Hello;
  readonly instances: Map<string, InstanceReport>;
  /** The number of instance reports received so far, including those that were dropped. */
  count: number;
  sequence: number;
  heardMs: number;
}

/**
 * The state of a hello that may arrive in parts. `sequence` is the sequence number of the last
 * report that belongs to it.
 */
export type HelloProgress =
  | { readonly kind: 'complete'; readonly hello: Hello; readonly sequence: number }
  | { readonly kind: 'unfinished' }
  | { readonly kind: 'broken' };

export class HelloParts {
  readonly #unfinished = new Map<string, UnfinishedHello>();
  readonly #isInstance: (id: string) => boolean;

  constructor(isInstance: (id: string) => boolean) {
    this.#isInstance = isInstance;
  }

  /**
   * Collects one part of a hello and returns the progress, or null if the message is not part of a
   * hello.
   */
  received(child: string, message: UpMessage, nowMs: number): HelloProgress | null {
    if (message.type === 'hello') {
      this.forget(child);
      if (!message.more) return { kind: 'complete', hello: message, sequence: 0 };
      const first = { ...message, instances: [] };
      const begun = { first, instances: new Map(), count: 0, sequence: 0, heardMs: nowMs };
      this.#unfinished.set(child, begun);
    }
    const parts = this.#unfinished.get(child);
    if (parts?.first.session !== message.session) return null;
    const reports = message.type === 'hello' ? message.instances : message.changed;
    parts.count += reports.length;
    parts.heardMs = nowMs;
    const isInOrder = message.type === 'hello' || message.sequence === ++parts.sequence;
    if (!isInOrder || reports.length === 0 || parts.count > limits.instances) {
      this.forget(child);
      return { kind: 'broken' };
    }
    for (const report of reports)
      if (this.#isInstance(report.id)) parts.instances.set(report.id, report);
    if (message.more) return { kind: 'unfinished' };
    this.forget(child);
    const hello = { ...parts.first, instances: [...parts.instances.values()] };
    return { kind: 'complete', hello, sequence: parts.sequence };
  }

  forget(child: string): void {
    this.#unfinished.delete(child);
  }

  /** Forgets the hellos whose next part is overdue, and returns their children. */
  takeOverdue(nowMs: number): readonly string[] {
    const overdue = [...this.#unfinished]
      .filter(([, { heardMs }]) => Math.abs(nowMs - heardMs) > limits.helloPartTimeoutMs)
      .map(([child]) => child);
    for (const child of overdue) this.forget(child);
    return overdue;
  }
}

/** Keeps the latest lines of this process's own log in memory, for `tendril logs --node`. */
import { RingBuffer } from '../../core/base/collections/ring-buffer.ts';
import { logLimits } from '../../core/base/limits/log-limits.ts';

export interface OwnLogLine {
  readonly atMs: number;
  /** The level, the message and the fields, without a line ending. */
  readonly text: string;
}

export class RecentLines {
  readonly #lines = new RingBuffer<OwnLogLine>(logLimits.ownLogLinesInMemory);
  readonly #listeners = new Set<(line: OwnLogLine) => void>();

  add(text: string): void {
    const { ownLogLineLength: length } = logLimits;
    // Copy the start of a long line, because a slice would keep the whole string in memory.
    const kept = text.length > length ? `${Buffer.from(text.slice(0, length))}...` : text;
    const line = { atMs: Date.now(), text: kept };
    this.#lines.push(line);
    for (const listener of this.#listeners) listener(line);
  }

  /** The lines in memory, oldest first. */
  all(): OwnLogLine[] {
    return this.#lines.all();
  }

  /** Calls `listener` for each new line. Returns a function that unsubscribes it. */
  subscribe(listener: (line: OwnLogLine) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

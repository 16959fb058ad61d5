/**
 * Selects the lines of a node's output that match a pattern and a time range.
 *
 *  - logs/never-stalls: All filters of a node take turns, and after each turn the node has as
 *    much time for its other work. A turn exceeds `TURN_MS` by at most one test of a window.
 */
import { SerialQueue } from '../../async/serial-queue.ts';
import { sleep } from '../../async/sleep.ts';
import type { LinePattern } from '../../formats/line-pattern.ts';
import { isGap, parseTimedLines, type TimedLine } from '../../formats/timed-lines.ts';
import type { Clock } from '../../ports/clock.ts';

const TURN_MS = 20;

export interface LineCriteria {
  readonly pattern?: LinePattern | undefined;
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  readonly signal: AbortSignal;
}

export class LineFilter {
  readonly #clock: Clock;
  readonly #turns = new SerialQueue();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Yields the matching lines in batches, along with the gaps after `sinceMs`. */
  async *select(
    timed: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    criteria: LineCriteria,
  ): AsyncGenerator<TimedLine[]> {
    for await (const lines of parseTimedLines(timed)) {
      const selected: TimedLine[] = [];
      const steps = selectInSteps(lines, criteria, selected);
      for (let isDone = false; !isDone;) {
        if (criteria.signal.aborted) return;
        isDone = await this.#turns.run(() => this.#takeTurn(steps, criteria.signal));
      }
      if (selected.length > 0) yield selected;
    }
  }

  async #takeTurn(steps: Iterator<void>, signal: AbortSignal): Promise<boolean> {
    const startMs = this.#clock.elapsedMs();
    const spentMs = () => this.#clock.elapsedMs() - startMs;
    let isDone = false;
    while (!isDone && !signal.aborted && spentMs() < TURN_MS) isDone = steps.next().done === true;
    await sleep(this.#clock, spentMs());
    return isDone;
  }
}

function* selectInSteps(
  lines: readonly TimedLine[],
  { pattern, sinceMs = 0, untilMs = Number.POSITIVE_INFINITY }: LineCriteria,
  selected: TimedLine[],
): Generator<void> {
  for (const line of lines) {
    if (line.atMs < sinceMs) continue;
    // A gap stands for output from before its time, which may be in the range.
    if (isGap(line) || (line.atMs <= untilMs && (!pattern || (yield* matches(pattern, line.text)))))
      selected.push(line);
  }
}

function* matches(pattern: LinePattern, line: string): Generator<void, boolean> {
  // A terminal ends lines with a carriage return, before which `$` would not match.
  const text = line.endsWith('\r') ? line.slice(0, -1) : line;
  const { windowLength } = pattern;
  // The windows of a long line overlap, so a match of up to half a window is never missed.
  for (let from = 0; ; from += Math.ceil(windowLength / 2)) {
    const isMatch = pattern.test(text.slice(from, from + windowLength));
    yield;
    if (isMatch || from + windowLength >= text.length) return isMatch;
  }
}

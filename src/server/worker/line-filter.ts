/**
 * Selects the lines of a node's output that match a pattern and a time range.
 *
 *  - logs/never-stalls: All filters of a node take turns, and after each turn the node has as
 *    much time for its other work. A turn exceeds `TURN_MS` by at most one step of a pattern.
 */
import { SerialQueue } from '../../async/serial-queue.ts';
import { sleep } from '../../async/sleep.ts';
import type { LinePattern, LineScan } from '../../formats/line-pattern.ts';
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
    const selection = new Selection(criteria);
    for await (const lines of parseTimedLines(timed)) {
      const selected: TimedLine[] = [];
      const steps = selection.selectInSteps(lines, selected);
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

class Selection {
  readonly #criteria: LineCriteria;
  /** Set while a line is read in several steps or pieces. */
  #scan: LineScan | null = null;
  /** The previous piece of that line, unless it is selected. A match may begin there. */
  #held: TimedLine[] = [];

  constructor(criteria: LineCriteria) {
    this.#criteria = criteria;
  }

  *selectInSteps(lines: readonly TimedLine[], selected: TimedLine[]): Generator<void> {
    const { pattern, sinceMs = 0, untilMs = Number.POSITIVE_INFINITY } = this.#criteria;
    for (const line of lines) {
      // A gap stands for output from before its time, which may be in the range.
      if (line.atMs < sinceMs || (line.atMs > untilMs && !isGap(line))) continue;
      const isSelected = !pattern || (yield* this.#matches(pattern, line)) || isGap(line);
      if (isSelected) selected.push(...this.#held, line);
      this.#held = line.continues && !isSelected ? [line] : [];
    }
  }

  *#matches(pattern: LinePattern, { continues, text: all }: TimedLine): Generator<void, boolean> {
    // A terminal ends lines with a carriage return, before which `$` would not match.
    const text = !continues && all.endsWith('\r') ? all.slice(0, -1) : all;
    const { stepLength } = pattern;
    if (!this.#scan && !continues && text.length <= stepLength) {
      yield;
      return pattern.test(text);
    }
    const scan = this.#scan ?? pattern.scan();
    this.#scan = continues ? scan : null;
    for (let from = 0; ; from += stepLength) {
      yield;
      const isLast = from + stepLength >= text.length;
      const isMatch = scan.read(text.slice(from, from + stepLength), isLast && !continues);
      if (isMatch || isLast) return isMatch;
    }
  }
}

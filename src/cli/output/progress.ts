/**
 * Shows progress while a command waits: on a terminal by updating one line, and in a log by adding
 * lines.
 */
import { showsProgress } from '../../core/model/download-progress.ts';
import { printable, type Shell } from '../shell.ts';

export interface WaitStatus {
  /** A one-line status that includes the reasons for the wait. */
  readonly outline: string;
  /** A one-line status without the reasons for the wait. */
  readonly summary: string;
  readonly obstacles: readonly Obstacle[];
}

interface Obstacle {
  /** The name of the service. */
  readonly subject: string;
  readonly reason: string;
  /** The line to print. */
  readonly text: string;
}

export interface ProgressDisplay {
  /** Call this when the result of `waiting` may have changed. */
  changed(): void;
  end(): void;
}

const DELAY_MS = 1_000;
const SUMMARY_EVERY_MS = 10_000;

export function showProgress(stderr: Shell['stderr'], waiting: () => WaitStatus): ProgressDisplay {
  return new DelayedProgress(
    stderr.isTTY ? new RewrittenLine(stderr, waiting) : new LogLines(stderr, waiting),
  );
}

/** Shows nothing in the first second, because most commands finish sooner. */
class DelayedProgress implements ProgressDisplay {
  readonly #progress: ProgressDisplay;
  readonly #delay: NodeJS.Timeout;
  #isOver = false;

  constructor(progress: ProgressDisplay) {
    this.#progress = progress;
    this.#delay = setTimeout(() => {
      this.#isOver = true;
      progress.changed();
    }, DELAY_MS);
  }

  changed(): void {
    if (this.#isOver) this.#progress.changed();
  }

  end(): void {
    clearTimeout(this.#delay);
    this.#progress.end();
  }
}

class RewrittenLine implements ProgressDisplay {
  readonly #stderr: Shell['stderr'];
  readonly #waiting: () => WaitStatus;
  #last = '';

  constructor(stderr: Shell['stderr'], waiting: () => WaitStatus) {
    this.#stderr = stderr;
    this.#waiting = waiting;
  }

  changed(): void {
    const line = inOneLine(this.#waiting().outline);
    if (line === this.#last) return;
    this.#last = line;
    this.#stderr.write(
      `\r\u001b[K${`waiting: ${line}`.slice(0, (this.#stderr.columns ?? 80) - 1)}`,
    );
  }

  end(): void {
    if (this.#last !== '') this.#stderr.write('\r\u001b[K');
  }
}

export class LogLines implements ProgressDisplay {
  readonly #stderr: Shell['stderr'];
  readonly #waiting: () => WaitStatus;
  readonly #summaries: NodeJS.Timeout;
  readonly #written = new Set<string>();

  constructor(stderr: Shell['stderr'], waiting: () => WaitStatus, everyMs = SUMMARY_EVERY_MS) {
    this.#stderr = stderr;
    this.#waiting = waiting;
    this.#summaries = setInterval(() => {
      this.#write(waiting().summary);
      // The numbers of a download are its progress, so repeat that line.
      for (const key of this.#written) if (showsProgress(key)) this.#written.delete(key);
    }, everyMs);
  }

  changed(): void {
    for (const { subject, reason, text } of this.#waiting().obstacles) {
      // Ignore numbers when detecting repeated reasons, because a retry, or another instance with
      // the same problem, differs only in its numbers.
      const key = `${subject}: ${reason.replace(/\d+/g, '0')}`;
      if (this.#written.has(key)) continue;
      this.#written.add(key);
      this.#write(text);
    }
  }

  end(): void {
    clearInterval(this.#summaries);
  }

  #write(text: string): void {
    this.#stderr.write(`waiting: ${inOneLine(text)}\n`);
  }
}

function inOneLine(text: string): string {
  return printable(text).replace(/\s+/g, ' ');
}

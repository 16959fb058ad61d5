/**
 * Shows progress while a command waits: on a terminal by updating a status, and in a log by adding
 * lines.
 */
import { downloadedShare } from '../../core/model/download-progress.ts';
import { printable, type Shell } from '../shell.ts';
import { LINE_WIDTH, wrapText } from './wrap-text.ts';

export interface WaitStatus {
  /** A one-line status that includes the reasons for the wait. */
  readonly outline: string;
  /** A one-line status without the reasons for the wait. */
  readonly summary: string;
  readonly obstacles: readonly Obstacle[];
  /** From 0 to 1. A terminal shows it as a bar. */
  readonly ratio?: number;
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
const BAR_WIDTH = 12;
/** The reason for a wait comes last, and rarely fits into the first line of a terminal. */
const LINES_MAX = 3;
const CURSOR_UP = '\u001b[A';
/** The cursor rests in the first line of the progress, so this erases all of its lines. */
export const ERASE_PROGRESS = '\r\u001b[J';
/** A log gets one line for each quarter of a download. */
const DOWNLOAD_STEPS = 4;

export function showProgress(stderr: Shell['stderr'], waiting: () => WaitStatus): ProgressDisplay {
  return new DelayedProgress(
    stderr.isTTY ? new RewrittenLines(stderr, waiting) : new LogLines(stderr, waiting),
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

class RewrittenLines implements ProgressDisplay {
  readonly #stderr: Shell['stderr'];
  readonly #waiting: () => WaitStatus;
  #last = '';

  constructor(stderr: Shell['stderr'], waiting: () => WaitStatus) {
    this.#stderr = stderr;
    this.#waiting = waiting;
  }

  changed(): void {
    const { outline, ratio } = this.#waiting();
    const whole = `${ratio === undefined ? 'waiting:' : formatBar(ratio)} ${inOneLine(outline)}`;
    const width = (this.#stderr.columns || LINE_WIDTH) - 1;
    const wrapped = wrapText(whole, width);
    const lines = [...wrapped.slice(0, LINES_MAX - 1), wrapped.slice(LINES_MAX - 1).join(' ')]
      .filter((line) => line !== '')
      .map((line) => (line.length > width ? `${line.slice(0, width - 1)}…` : line));
    const text = `${lines.join('\r\n')}${CURSOR_UP.repeat(lines.length - 1)}`;
    if (text === this.#last) return;
    this.#last = text;
    // Wrapping is turned off, because a reason may have characters that are two columns wide.
    this.#stderr.write(`${ERASE_PROGRESS}\u001b[?7l${text}\u001b[?7h`);
  }

  end(): void {
    if (this.#last !== '') this.#stderr.write(ERASE_PROGRESS);
  }
}

export class LogLines implements ProgressDisplay {
  readonly #stderr: Shell['stderr'];
  readonly #waiting: () => WaitStatus;
  readonly #summaries: NodeJS.Timeout;
  readonly #written = new Set<string>();
  #summary = '';

  constructor(stderr: Shell['stderr'], waiting: () => WaitStatus, everyMs = SUMMARY_EVERY_MS) {
    this.#stderr = stderr;
    this.#waiting = waiting;
    this.#summaries = setInterval(() => {
      const { summary } = waiting();
      if (summary !== this.#summary) this.#write(summary);
      this.#summary = summary;
    }, everyMs);
  }

  changed(): void {
    for (const { subject, reason, text } of this.#waiting().obstacles) {
      // Ignore numbers when detecting repeated reasons, because a retry, or another instance with
      // the same problem, differs only in its numbers and their units.
      const step = Math.floor((downloadedShare(reason) ?? 0) * DOWNLOAD_STEPS);
      const key = `${subject} ${step}: ${reason.replace(/\d[\w.]*/g, '0')}`;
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

function formatBar(ratio: number): string {
  return '█'.repeat(Math.floor(Math.min(ratio || 0, 1) * BAR_WIDTH)).padEnd(BAR_WIDTH, '░');
}

function inOneLine(text: string): string {
  return printable(text).replace(/\s+/g, ' ');
}

/**
 * Records when an instance wrote each part of its output (ADR 0043). The output does not pass
 * through this program, so it has no timestamps. Instead the index, `output.index`, gets a line
 * whenever this program sees that the output has grown:
 *
 *   4096 1767225600000   the output up to byte 4096 was written by then
 *   4096 restart         the current run began at byte 4096
 *
 * The time is the output file's modification time. The index file counts bytes from the beginning
 * of the files, but the methods accept `LogFile` positions. Calls must not overlap. Failed
 * writes are ignored, and the affected output gets the next stored time.
 */
import { constants } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { limits } from '../../../../core/base/limits/limits.ts';
import { formatTimestamp } from '../../../../formats/timed-lines.ts';
import { replaceFile } from '../../../../io/replace-file.ts';

const NEWLINE = 0x0a;
const LINE = /^(\d{1,15}) (\d{1,15}|restart)\n/gm;
/**
 * Open the index without blocking, because a program that runs as tendril's user could replace it
 * with a pipe.
 */
const READ = constants.O_RDONLY | constants.O_NONBLOCK;
const WRITE = constants.O_WRONLY | constants.O_CREAT | constants.O_NONBLOCK;

/** The output between the previous mark and `end` was written by `atMs`. */
export interface TimeMark {
  readonly end: number;
  readonly atMs: number;
}

/** The positions of the stored output. */
export interface StoredRange {
  readonly start: number;
  /** The output between `start` and this position is a hole. */
  readonly first?: number;
  /** The beginning of the file that the instance writes to. */
  readonly currentStart: number;
  readonly end: number;
  readonly modifiedMs: number;
}

export class LogIndex {
  readonly #path: string;
  /** The position that corresponds to byte 0 in the index file. */
  #origin = 0;
  #count = 0;
  /** Only the last marks are in memory. They are enough for a reader that follows the output. */
  #latest: readonly TimeMark[] = [];
  #restart: number | null = null;

  private constructor(directory: string) {
    this.#path = join(directory, 'output.index');
  }

  static async open(directory: string): Promise<LogIndex> {
    const index = new LogIndex(directory);
    const { marks, restart } = await index.#read();
    index.#count = marks.length;
    index.#latest = marks.slice(-2);
    index.#restart = restart;
    return index;
  }

  /** The position at which the current run began. Null during the first run. */
  get restart(): number | null {
    return this.#restart;
  }

  /** Updates the index to match the stored output. Writes to disk only if the range has changed. */
  async update({ start, first, currentStart, end, modifiedMs }: StoredRange): Promise<void> {
    // The program has emptied its output while tendril was down.
    if (end < this.#end) await this.#rewrite(start, currentStart);
    else if (start !== this.#origin || this.#count >= limits.logIndexEntries)
      await this.#rewrite(start, end, first);
    if (end <= this.#end) return;
    // Times never decrease, even if the clock was set back.
    const atMs = Math.max(Math.floor(modifiedMs), this.#latest.at(-1)?.atMs ?? 0);
    this.#latest = [...this.#latest.slice(-1), { end, atMs }];
    this.#count += 1;
    await this.#append(this.#line(end, atMs));
  }

  async markRestart(): Promise<void> {
    if (this.#restart === this.#end) return;
    this.#restart = this.#end;
    this.#count += 1;
    await this.#append(this.#line(this.#end, 'restart'));
  }

  /** The marks of the output from `position` on, oldest first. */
  async marksFrom(position: number): Promise<readonly TimeMark[]> {
    const [earlier] = this.#latest;
    const marks = earlier && position >= earlier.end ? this.#latest : await this.#marks();
    return marks.filter(({ end }) => end > position);
  }

  /** The position of the first output that was written at `sinceMs` or later. */
  async positionAt(sinceMs: number): Promise<number> {
    return (await this.#marks()).findLast(({ atMs }) => atMs < sinceMs)?.end ?? this.#origin;
  }

  get #end(): number {
    return this.#latest.at(-1)?.end ?? this.#origin;
  }

  async #marks(): Promise<readonly TimeMark[]> {
    const { marks } = await this.#read();
    const storedEnd = marks.at(-1)?.end ?? 0;
    return [...marks, ...this.#latest.filter(({ end }) => end > storedEnd)];
  }

  async #read(): Promise<{ readonly marks: readonly TimeMark[]; readonly restart: number | null }> {
    const text = await readFile(this.#path, { flag: READ, encoding: 'latin1' }).catch(() => '');
    const marks: TimeMark[] = [];
    let restart: number | null = null;
    for (const [, offset, value] of text.matchAll(LINE)) {
      const end = this.#origin + Number(offset);
      if (value === 'restart') restart = end;
      else if (end > (marks.at(-1)?.end ?? 0)) marks.push({ end, atMs: Number(value) });
    }
    return { marks, restart };
  }

  /** Rewrites the index with only the time marks between `first` and `end`. */
  async #rewrite(start: number, end: number, first = start): Promise<void> {
    const all = await this.#marks();
    const marks = thin(all.filter((mark) => mark.end > first && mark.end <= end));
    this.#origin = start;
    this.#count = marks.length;
    this.#latest = marks.slice(-2);
    const lines = marks.map((mark) => this.#line(mark.end, mark.atMs));
    if (this.#restart !== null) {
      this.#restart = Math.min(Math.max(this.#restart, start), end);
      lines.push(this.#line(this.#restart, 'restart'));
    }
    const options = { mode: 0o640, isDurable: false };
    await replaceFile(this.#path, lines.join(''), options).catch(() => undefined);
  }

  #line(position: number, value: number | 'restart'): string {
    return `${position - this.#origin} ${value}\n`;
  }

  async #append(line: string): Promise<void> {
    const flag = WRITE | constants.O_APPEND;
    await writeFile(this.#path, line, { flag, mode: 0o640 }).catch(() => undefined);
  }
}

/**
 * Frees space in a full index. Keeps the newest quarter of the marks, and of the others drops those
 * closest in time to their next mark, so that timestamps shift as little as possible.
 */
function thin(marks: readonly TimeMark[]): readonly TimeMark[] {
  const dropCount = limits.logIndexEntries / 4;
  if (marks.length <= limits.logIndexEntries - dropCount) return marks;
  // At least every other mark is kept, so a gap at most doubles.
  const gaps = marks
    .slice(0, -dropCount)
    .flatMap(({ atMs }, at) =>
      at % 2 === 0 ? { at, gapMs: (marks[at + 1]?.atMs ?? atMs) - atMs } : [],
    );
  const closest = gaps.sort((one, other) => one.gapMs - other.gapMs).slice(0, dropCount);
  const dropped = new Set(closest.map(({ at }) => at));
  return marks.filter((_, at) => !dropped.has(at));
}

/** Prefixes each line of one reader with a timestamp: the time of the line's first byte. */
export class Timestamper {
  readonly #marksFrom: (position: number) => Promise<readonly TimeMark[]>;
  #marks: readonly TimeMark[] = [];
  #next = 0;
  #isAtLineStart = true;

  constructor(marksFrom: (position: number) => Promise<readonly TimeMark[]>) {
    this.#marksFrom = marksFrom;
  }

  async stamp(position: number, bytes: Uint8Array): Promise<Uint8Array> {
    if ((this.#marks.at(-1)?.end ?? 0) < position + bytes.length) {
      this.#marks = await this.#marksFrom(position);
      this.#next = 0;
    }
    const parts: Uint8Array[] = [];
    let timestamp: Uint8Array | null = null;
    for (let from = 0; from < bytes.length;) {
      while (this.#isPassed(position + from)) {
        this.#next += 1;
        timestamp = null;
      }
      // There is no mark if the program has emptied its output meanwhile.
      timestamp ??= formatTimestamp(this.#marks[this.#next]?.atMs ?? Date.now());
      const end = bytes.indexOf(NEWLINE, from) + 1 || bytes.length;
      if (this.#isAtLineStart) parts.push(timestamp);
      parts.push(bytes.subarray(from, end));
      this.#isAtLineStart = bytes[end - 1] === NEWLINE;
      from = end;
    }
    return Buffer.concat(parts);
  }

  #isPassed(position: number): boolean {
    return position >= (this.#marks[this.#next]?.end ?? Number.POSITIVE_INFINITY);
  }
}

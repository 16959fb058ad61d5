/**
 * The output of one instance. The instance itself appends to `output.log`, so its output does not
 * pass through this program, and continues while this program is down.
 *
 * Old output is discarded by punching a hole at the start of the file (fallocate(2)). That frees
 * the blocks without touching the end, at which the instance writes, so no output is lost. The size
 * of the hole follows from the size of the file. The file may exceed its limit between two checks,
 * or while this program is down. Checks are more frequent the faster the file grows.
 *
 * In a flood, or if no hole can be punched, the file is truncated instead, and its newest output is
 * moved to `output.log.1`. That loses what the instance writes during the move.
 *
 * Readers use positions that never decrease: bytes since this object was created. The older file
 * has the range [#olderStart, #start), the current one [#start, ...), and the stored output begins
 * at #first. log-index.ts has the times of these positions.
 *
 *  - logs/no-silent-gap: A follower gets all output once, or `MISSING_OUTPUT` in place of a gap.
 */
import { execFile } from 'node:child_process';
import {
  closeSync,
  constants,
  existsSync,
  type FSWatcher,
  openSync,
  statSync,
  watch,
} from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue } from '../../../../async/serial-queue.ts';
import { MISSING_OUTPUT } from '../../../../formats/timed-lines.ts';
import { replaceFile } from '../../../../io/replace-file.ts';
import type { LogQuery } from '../../../../ports/runtime.ts';
import { CHUNK_BYTES, readRange } from './file-ranges.ts';
import type { LogIndex, Timestamper } from './log-index.ts';

export const LOG_FILE = 'output.log';

/**
 * How much output is kept when an instance floods its log (see `FLOOD_FACTOR`). Copying more takes
 * so long that the disk could fill meanwhile.
 */
const FLOOD_KEPT_BYTES = 256 * 1024;
/** A burst of output counts as a flood once the file exceeds its size limit by this factor. */
const FLOOD_FACTOR = 8;
/**
 * If checks are further apart than this, they cannot tell whether the instance writes continuously.
 */
const CONTINUOUS_MS = 40;
/**
 * A file of this size is truncated, because file systems limit the size even if most of it is a
 * hole. An instance can also enlarge its output to exabytes without writing anything.
 */
const FILE_BYTES_MAX = 2 ** 40;
const PUNCH_TIMEOUT_MS = 30_000;
const NEWLINE = 0x0a;

/** The delay between checks of new or fast-growing output. */
export const LOG_CHECK_MIN_MS = 20;
/** The delay between checks of slowly growing output. */
const LOG_CHECK_MAX_MS = 1_000;

/**
 * Returns the delay before the next check, chosen so that output that keeps growing as it did
 * during the last `sinceMs` grows by at most `maxBytes`. The delay at most doubles each time. A
 * flood that begins during the longest delay is detected after a second.
 */
export function nextCheckMs(sinceMs: number, grownBytes: number, maxBytes: number): number {
  const fullMs = (sinceMs * maxBytes) / Math.max(grownBytes, 1);
  return Math.min(Math.max(fullMs, LOG_CHECK_MIN_MS), 2 * sinceMs, LOG_CHECK_MAX_MS);
}

/**
 * The flags for opening the output file. The open is non-blocking, because a program that runs as
 * tendril's user could hold a lease on the file (fcntl(2)).
 */
const APPEND = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NONBLOCK;

export class LogFile {
  readonly #directory: string;
  readonly #current: string;
  readonly #older: string;
  readonly #maxBytes: number;
  #olderStart = 0;
  #start: number;
  #first: number;
  /** The size of the current file when it was last measured. */
  #size: number;
  /** The size of the hole that this object has punched into the current file. */
  #punchedBytes = 0;
  /** The position of the last truncation, at which output may have been lost. */
  #truncatedAt = -1;
  /** The end of the output at the last check. */
  #checkedTo: number;
  /**
   * The timestamp index. Null until there is output, so that a node without any does not load the
   * module.
   */
  #index: LogIndex | null = null;
  #indexedTo = 0;
  readonly #queue = new SerialQueue();
  readonly #checks = new SerialQueue();
  #closed = false;
  readonly #wakeUps = new Set<() => void>();

  /** The newest `maxBytes` are kept, and less than twice as much. */
  constructor(directory: string, maxBytes: number) {
    this.#directory = directory;
    this.#current = join(directory, LOG_FILE);
    this.#older = join(directory, `${LOG_FILE}.1`);
    this.#maxBytes = maxBytes;
    this.#start = statOf(this.#older).size;
    this.#size = statOf(this.#current).size;
    this.#first = this.#size < maxBytes ? 0 : this.#start + this.#holeBytes;
    this.#checkedTo = this.#start + this.#size;
  }

  get isOverLimit(): boolean {
    return statOf(this.#current).size >= 2 * this.#maxBytes;
  }

  /** A descriptor for the instance to write to; the caller closes it. */
  openForAppend(): number {
    return openSync(this.#current, APPEND, 0o640);
  }

  /**
   * Discards the oldest output above the limit, and wakes followers because some file systems do
   * not report changes. Returns how much the output has grown since the last check, `sinceMs` ago.
   */
  check(sinceMs = LOG_CHECK_MAX_MS): Promise<number> {
    return this.#checks.run(async () => {
      const end = await this.#end();
      const grownBytes = end - this.#checkedTo;
      this.#checkedTo = end;
      const isContinuous = sinceMs <= CONTINUOUS_MS && grownBytes > FLOOD_KEPT_BYTES;
      const isFlood =
        isContinuous && this.#size - this.#punchedBytes > FLOOD_FACTOR * this.#maxBytes;
      const origin = this.#olderStart;
      // A hole is written to disk, which would be too slow for a flood. During a burst, wait to
      // see whether it becomes one.
      if (isFlood) await this.#truncate(FLOOD_KEPT_BYTES);
      else if (!isContinuous && this.#size >= this.#maxBytes) await this.#discardOldest();
      if (origin !== this.#olderStart || end !== this.#indexedTo)
        await this.#withIndex(() => undefined);
      this.#wake();
      return grownBytes;
    });
  }

  /** Call this before each start. From the second start on, earlier output counts as previous. */
  async beginRun(): Promise<void> {
    if (existsSync(this.#current)) await this.#withIndex((index) => index.markRestart());
  }

  /**
   * Returns the stored output, oldest first. With `follow`, continues until the log is closed or
   * the signal aborts. With `previous`, stops where the current run began.
   */
  async *read(query: LogQuery): AsyncGenerator<Uint8Array> {
    if (query.signal.aborted) return;
    let dirty = true;
    let wakeUp = () => {};
    const changed = () => {
      dirty = true;
      wakeUp();
    };
    const watcher = query.follow ? this.#watch(changed) : null;
    query.signal.addEventListener('abort', changed);
    query.ended?.addEventListener('abort', changed);
    this.#wakeUps.add(changed);
    const over = () => query.signal.aborted || this.#closed;
    try {
      const selected = await this.#select(query);
      // Positions begin at 0, and the older file exists only after a truncation.
      if (selected.start <= this.#first && this.#first + this.#start > 0) query.onDiscarded?.();
      const timestamper = query.timestamps ? await this.#createTimestamper() : null;
      const stamp = (at: number, bytes: Uint8Array) => timestamper?.stamp(at, bytes) ?? bytes;
      let position = selected.start;
      let truncatedAt = this.#truncatedAt;
      let lastByte: number | undefined;
      for (;;) {
        dirty = false;
        const isLast = !query.follow || query.ended?.aborted === true;
        const end = query.follow ? await this.#end() : selected.end;
        while (position < end && !over()) {
          const read = await this.#readAt(position, Math.min(CHUNK_BYTES, end - position));
          // Adding to a huge position may not change it.
          if (read.bytes.length === 0 || read.position + read.bytes.length <= position) break;
          const isAfterTruncation =
            truncatedAt !== this.#truncatedAt && read.position >= this.#truncatedAt;
          if (isAfterTruncation) truncatedAt = this.#truncatedAt;
          const hasBegun = query.follow || lastByte !== undefined;
          if (hasBegun && (isAfterTruncation || read.position > position)) {
            const lineEnd = (lastByte ?? NEWLINE) === NEWLINE ? '' : '\n';
            yield await stamp(read.position, Buffer.from(lineEnd + MISSING_OUTPUT));
          }
          // The hole ends in the middle of a line.
          const isAfterHole = read.isAtHole && (lastByte === undefined || read.position > position);
          const skipped = isAfterHole ? read.bytes.subarray(0, -1).indexOf(NEWLINE) + 1 : 0;
          position = read.position + read.bytes.length;
          lastByte = read.bytes.at(-1);
          yield await stamp(read.position + skipped, read.bytes.subarray(skipped));
        }
        if (isLast || over()) return;
        if (!dirty)
          await new Promise<void>((resolve) => {
            wakeUp = resolve;
          });
        if (over()) return;
      }
    } finally {
      watcher?.close();
      query.signal.removeEventListener('abort', changed);
      query.ended?.removeEventListener('abort', changed);
      this.#wakeUps.delete(changed);
    }
  }

  /** Ends all readers. */
  close(): void {
    this.#closed = true;
    this.#wake();
  }

  async #select({ previous, sinceMs, tailLines }: LogQuery) {
    const end = previous ? await this.#withIndex(({ restart }) => restart ?? 0) : await this.#end();
    const start = await this.#positionOfTail(tailLines, end);
    const since = sinceMs ? await this.#withIndex((index) => index.positionAt(sinceMs)) : 0;
    if (since <= start) return { start, end };
    // `since` can fall in the middle of a line if the program buffers its output, so move back to
    // the start of that line.
    return { start: since < end ? await this.#positionOfTail(1, since + 1) : end, end };
  }

  async #createTimestamper(): Promise<Timestamper> {
    const { Timestamper } = await import('./log-index.ts');
    return new Timestamper((position) => this.#withIndex((index) => index.marksFrom(position)));
  }

  /** Brings the index up to date and calls `use` with it, before anything else can change it. */
  #withIndex<T>(use: (index: LogIndex) => T | Promise<T>): Promise<T> {
    return this.#queue.run(async () => {
      this.#index ??= await (await import('./log-index.ts')).LogIndex.open(this.#directory);
      const modifiedMs = await this.#measure();
      this.#indexedTo = this.#start + this.#size;
      const range = {
        start: this.#olderStart,
        first: this.#first,
        currentStart: this.#start,
        end: this.#indexedTo,
      };
      if (!this.#closed) await this.#index.update({ ...range, modifiedMs });
      return use(this.#index);
    });
  }

  /** How much of the current file is above the limit, in steps of `maxBytes`. */
  get #holeBytes(): number {
    return Math.max(0, Math.floor(this.#size / this.#maxBytes) - 1) * this.#maxBytes;
  }

  async #discardOldest(): Promise<void> {
    if (this.#size >= FILE_BYTES_MAX) return await this.#truncate(this.#maxBytes);
    const holeBytes = await this.#queue.run(async () => {
      if (this.#size >= this.#maxBytes) await this.#dropOlder();
      this.#first = Math.max(this.#first, this.#olderStart + this.#holeBytes);
      return this.#holeBytes;
    });
    if (holeBytes <= this.#punchedBytes || this.#closed) return;
    this.#punchedBytes = holeBytes;
    // Readers continue meanwhile, because they no longer read that range.
    if (!(await punchHole(this.#current, holeBytes))) await this.#truncate(this.#maxBytes);
  }

  /** Empties the current file, and keeps its last `keptBytes` in the older one. */
  #truncate(keptBytes: number): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#closed) return;
      const file = await open(this.#current, constants.O_WRONLY | constants.O_NONBLOCK);
      try {
        await this.#measure();
        const from = Math.max(0, this.#size - keptBytes);
        const kept = await readRange(this.#current, from, this.#size - from);
        await file.truncate(0);
        await this.#continueAt(this.#start + this.#size);
        this.#truncatedAt = this.#start;
        // If the disk is full, only the new output is kept.
        await replaceFile(this.#older, kept, { mode: 0o640, isDurable: false });
        this.#olderStart = this.#start - kept.length;
        this.#first = this.#olderStart;
      } finally {
        await file.close();
      }
    });
  }

  /** Forgets all output, because the current file has been emptied. */
  async #continueAt(position: number): Promise<void> {
    await this.#dropOlder();
    this.#olderStart = position;
    this.#start = position;
    this.#first = position;
    this.#size = 0;
    this.#punchedBytes = 0;
  }

  async #dropOlder(): Promise<void> {
    if (this.#olderStart === this.#start) return;
    this.#olderStart = this.#start;
    await rm(this.#older, { force: true }).catch(() => undefined);
  }

  /** Updates `#size`, and returns the time of the last write. Call it only from the queue. */
  async #measure(): Promise<number> {
    const { mtimeMs, size } = statOf(this.#current);
    // A program empties the file when it opens /dev/stdout with O_TRUNC.
    if (size < this.#size) await this.#continueAt(this.#start + this.#size);
    this.#size = size;
    return mtimeMs;
  }

  /**
   * Watches the output for changes. Returns null if the system has run out of watches, in which
   * case only `check` wakes the reader.
   */
  #watch(changed: () => void): FSWatcher | null {
    closeSync(this.openForAppend());
    try {
      const watcher = watch(this.#current, { persistent: false }, changed);
      watcher.on('error', changed);
      return watcher;
    } catch {
      return null;
    }
  }

  #wake(): void {
    for (const wakeUp of this.#wakeUps) wakeUp();
  }

  #end(): Promise<number> {
    return this.#queue.run(async () => {
      await this.#measure();
      return this.#start + this.#size;
    });
  }

  async #positionOfTail(lines: number | undefined, end: number): Promise<number> {
    // Each line has at least one byte, so if there are no more bytes than requested lines, the tail
    // is the whole output.
    if (lines === undefined || end - this.#first <= lines) return this.#first;
    let position = end;
    if (lines === 0) return position;
    // A newline at the very end closes the last line; it does not begin another.
    let wanted = lines + 1;
    let first = true;
    while (position > this.#first) {
      const from = Math.max(this.#first, position - CHUNK_BYTES);
      const { bytes } = await this.#readAt(from, position - from, true);
      if (first && bytes.at(-1) !== NEWLINE) wanted -= 1;
      first = false;
      for (let index = bytes.length - 1; index >= 0; index -= 1)
        if (bytes[index] === NEWLINE && --wanted === 0) return from + index + 1;
      position = from;
    }
    return this.#first;
  }

  /**
   * Returns bytes from `position` on, or from the beginning of the stored output if that is later.
   * Returns fewer than `length` at the end of a file, unless `whole` is set.
   */
  #readAt(
    position: number,
    length: number,
    whole = false,
  ): Promise<{
    readonly position: number;
    readonly bytes: Uint8Array;
    readonly isAtHole?: boolean;
  }> {
    return this.#queue.run(async () => {
      const from = Math.max(position, this.#first);
      const inOlder = from < this.#start;
      const available = inOlder ? Math.min(length, this.#start - from) : length;
      const bytes = inOlder
        ? await readRange(this.#older, from - this.#olderStart, available)
        : await readRange(this.#current, from - this.#start, available);
      const isAtHole = from === this.#first && from > this.#start;
      if (!whole || !inOlder || bytes.length === length) return { position: from, bytes, isAtHole };
      const rest = await readRange(this.#current, 0, length - bytes.length);
      return { position: from, bytes: Buffer.concat([bytes, rest]) };
    });
  }
}

/**
 * Returns the file's size and modification time, or zeros if it is missing or the instance has
 * replaced it with something unreadable. In that case only the instance's own output is lost.
 */
function statOf(path: string): { readonly size: number; readonly mtimeMs: number } {
  const none = { size: 0, mtimeMs: 0 };
  try {
    const { mtimeMs, size } = statSync(path, { throwIfNoEntry: false }) ?? none;
    return { mtimeMs, size: Math.min(size, FILE_BYTES_MAX) };
  } catch {
    return none;
  }
}

/** Resolves to false if the machine or its file system cannot punch holes. */
function punchHole(path: string, bytes: number): Promise<boolean> {
  const words = ['--punch-hole', '--offset', '0', '--length', String(bytes), '--', path];
  return new Promise<boolean>((resolve) => {
    execFile('fallocate', words, { timeout: PUNCH_TIMEOUT_MS }, (error) => resolve(!error));
  }).catch(() => false);
}

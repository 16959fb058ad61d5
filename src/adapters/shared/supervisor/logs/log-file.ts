/**
 * The output of one instance. The instance itself appends to `output.log`, and `output.log.1` has
 * the output before that. The output does not pass through this program, so it continues while this
 * program is down.
 *
 * Rotation copies the file and truncates it. The instance keeps its file open and appends
 * (O_APPEND), so it continues at the new end. Output between the last read and the truncation is
 * lost. That takes microseconds, once in limits.instanceLogBytes, unless the instance writes faster
 * than a file can be copied. The file may exceed its limit between two checks, or while this
 * program is down. The next check keeps only the newest output. Checks are more frequent the faster
 * the file grows.
 *
 * Readers use positions that never decrease: bytes since this object was created, including the
 * older file. The older file has the range [#olderStart, #start), the current one [#start, ...). So
 * a follower reads through any number of rotations without loss or repetition, unless it is slower
 * than the log by two whole files. log-index.ts has the times of these positions.
 */
import {
  closeSync,
  constants,
  existsSync,
  type FSWatcher,
  fstatSync,
  ftruncateSync,
  openSync,
  renameSync,
  statSync,
  watch,
} from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue } from '../../../../async/serial-queue.ts';
import type { LogQuery } from '../../../../ports/runtime.ts';
import { CHUNK_BYTES, type CopyProgress, copyRange, copyRest, readRange } from './file-ranges.ts';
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
 * A larger file counts as this size. An instance can enlarge its output to exabytes without writing
 * anything, and positions of that magnitude would no longer change when a chunk is added.
 */
const COUNTED_BYTES_MAX = 256 * 1024 * 1024;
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
  /** The end of the output at the last check. */
  #checkedTo: number;
  /**
   * The timestamp index. Null until there is output, so that a node without any does not load the
   * module.
   */
  #index: LogIndex | null = null;
  #indexedTo = 0;
  readonly #queue = new SerialQueue();
  #closed = false;
  readonly #wakeUps = new Set<() => void>();

  /** `maxBytes` is the limit of each of the two files. */
  constructor(directory: string, maxBytes: number) {
    this.#directory = directory;
    this.#current = join(directory, LOG_FILE);
    this.#older = join(directory, `${LOG_FILE}.1`);
    this.#maxBytes = maxBytes;
    this.#start = sizeOf(this.#older);
    this.#checkedTo = this.#end();
  }

  get isOverLimit(): boolean {
    return sizeOf(this.#current) > this.#maxBytes;
  }

  /** A descriptor for the instance to write to; the caller closes it. */
  openForAppend(): number {
    return openSync(this.#current, APPEND, 0o640);
  }

  /**
   * Trims both files to their limit, and wakes followers because some file systems do not report
   * changes. Returns how much the output has grown since the last check, `sinceMs` ago.
   */
  async check(sinceMs = LOG_CHECK_MAX_MS): Promise<number> {
    const size = sizeOf(this.#current);
    const grownBytes = this.#start + size - this.#checkedTo;
    this.#checkedTo = this.#start + size;
    const isContinuous = sinceMs <= CONTINUOUS_MS && grownBytes > FLOOD_KEPT_BYTES;
    const isFlood = isContinuous && size > FLOOD_FACTOR * this.#maxBytes;
    // Postpone rotation during a burst, unless it is a flood, because rotating could lose the
    // burst's last lines, which matter most.
    const isRotated = size > this.#maxBytes && (isFlood || !isContinuous);
    if (isRotated) await this.#queue.run(() => this.#rotate(isFlood));
    if (isRotated || this.#checkedTo !== this.#indexedTo) await this.#withIndex(() => undefined);
    this.#wake();
    return grownBytes;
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
      const timestamper = query.timestamps ? await this.#createTimestamper() : null;
      let position = selected.start;
      for (;;) {
        dirty = false;
        const isLast = !query.follow || query.ended?.aborted === true;
        const end = query.follow ? this.#end() : selected.end;
        while (position < end && !over()) {
          const read = await this.#readAt(position, Math.min(CHUNK_BYTES, end - position));
          if (read.bytes.length === 0) break;
          position = read.position + read.bytes.length;
          yield timestamper ? await timestamper.stamp(read.position, read.bytes) : read.bytes;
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
    const end = previous ? await this.#withIndex(({ restart }) => restart ?? 0) : this.#end();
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
      const { mtimeMs: modifiedMs, size } = statOf(this.#current);
      this.#indexedTo = this.#start + size;
      const range = { start: this.#olderStart, currentStart: this.#start, end: this.#indexedTo };
      if (!this.#closed) await this.#index.update({ ...range, modifiedMs });
      return use(this.#index);
    });
  }

  async #rotate(isFlood: boolean): Promise<void> {
    if (this.#closed) return;
    const source = await open(this.#current, constants.O_RDWR | constants.O_NONBLOCK);
    try {
      const keptBytes = isFlood ? FLOOD_KEPT_BYTES : this.#maxBytes;
      const moved = await this.#moveToOlder(
        source,
        Math.max(0, (await source.stat()).size - keptBytes),
        isFlood,
      );
      this.#olderStart = this.#start + Math.min(moved.from, COUNTED_BYTES_MAX);
      this.#start = this.#olderStart + (moved.end - moved.from);
    } finally {
      await source.close();
    }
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

  #end(): number {
    return this.#start + sizeOf(this.#current);
  }

  /**
   * Moves the output from position `first` onwards to the older file, and truncates the current
   * file. During a flood, only the newest output is moved.
   */
  async #moveToOlder(source: FileHandle, first: number, isFlood: boolean): Promise<CopyProgress> {
    const temporary = `${this.#older}.new`;
    const maxBytes = this.#maxBytes + FLOOD_KEPT_BYTES;
    try {
      const target = await open(temporary, 'w', 0o640);
      try {
        const moved = { from: first, end: await copyRange(source, target, first, maxBytes) };
        const { size } = await source.stat();
        const isBehind = size - moved.end > FLOOD_KEPT_BYTES;
        if (isBehind) {
          await target.truncate(0);
          moved.from = size - FLOOD_KEPT_BYTES;
          moved.end = await copyRange(source, target, moved.from, maxBytes);
        }
        if (isFlood || isBehind) {
          // Use asynchronous calls here, because the disk is busy and synchronous ones would block
          // tendril.
          await rename(temporary, this.#older);
          await source.truncate(0);
          return moved;
        }
        moved.end = copyRest(source.fd, target.fd, moved);
        renameSync(temporary, this.#older);
        ftruncateSync(source.fd, 0);
        return moved;
      } finally {
        await target.close();
      }
    } catch {
      // The disk is most likely full, so discard the stored output to free space.
      const end = fstatSync(source.fd).size;
      await source.truncate(0);
      await rm(temporary, { force: true });
      await rm(this.#older, { force: true });
      return { from: end, end };
    }
  }

  async #positionOfTail(lines: number | undefined, end: number): Promise<number> {
    // Each line has at least one byte, so if there are no more bytes than requested lines, the tail
    // is the whole output.
    if (lines === undefined || end - this.#olderStart <= lines) return this.#olderStart;
    let position = end;
    if (lines === 0) return position;
    // A newline at the very end closes the last line; it does not begin another.
    let wanted = lines + 1;
    let first = true;
    while (position > this.#olderStart) {
      const from = Math.max(this.#olderStart, position - CHUNK_BYTES);
      const { bytes } = await this.#readAt(from, position - from, true);
      if (first && bytes.at(-1) !== NEWLINE) wanted -= 1;
      first = false;
      for (let index = bytes.length - 1; index >= 0; index -= 1)
        if (bytes[index] === NEWLINE && --wanted === 0) return from + index + 1;
      position = from;
    }
    return this.#olderStart;
  }

  /**
   * Returns bytes from `position` on, or from the beginning of the stored output if that is later.
   * Returns fewer than `length` at the end of a file, unless `whole` is set.
   */
  #readAt(
    position: number,
    length: number,
    whole = false,
  ): Promise<{ readonly position: number; readonly bytes: Uint8Array }> {
    return this.#queue.run(async () => {
      const from = Math.max(position, this.#olderStart);
      const inOlder = from < this.#start;
      const available = inOlder ? Math.min(length, this.#start - from) : length;
      const bytes = inOlder
        ? await readRange(this.#older, from - this.#olderStart, available)
        : await readRange(this.#current, from - this.#start, available);
      if (!whole || !inOlder || bytes.length === length) return { position: from, bytes };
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
    return { mtimeMs, size: Math.min(size, COUNTED_BYTES_MAX) };
  } catch {
    return none;
  }
}

function sizeOf(path: string): number {
  return statOf(path).size;
}

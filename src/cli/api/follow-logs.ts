/**
 * Follows the output of an instance across broken connections. The node stores the output, so this
 * client reads it again and searches for the last bytes that it has already yielded. Nothing is
 * repeated or missing, with two exceptions:
 *  - The instance has written more than the node stores, in which case `missing` is called.
 *  - The program has repeated the same text for REMEMBERED_BYTES, in which case some repetitions
 *    may be missing.
 */
import type { LogOptions } from '../../core/model/views/log-options.ts';
import { MISSING_OUTPUT } from '../../formats/timed-lines.ts';
import type { ApiClient } from './api-client.ts';
import { Reopening, type ReopeningOptions } from './reopening.ts';

export interface FollowLogsOptions
  extends Omit<LogOptions, 'follow' | 'previous'>,
    ReopeningOptions {
  /** Called when the node has deleted output that was not yielded yet. */
  readonly missing: () => void;
}

/** The part of a client that opens a log. */
type LogReader = Pick<ApiClient, 'logs' | 'transport'>;

const REMEMBERED_BYTES = 64 * 1024;
/**
 * How many lines are reread after a reconnect, which is more than most programs write in a few
 * seconds. If they are not enough, all stored output is read.
 */
const TAIL_LINES = 1_000;
/** More than a node stores of an instance. Protects the client from a node that never stops. */
const BUFFERED_BYTES = 16 * 1024 * 1024;
const NEWLINE = 0x0a;

export async function* followLogs(
  client: LogReader,
  id: string,
  options: FollowLogsOptions,
): AsyncGenerator<Uint8Array> {
  const reopening = new Reopening(client.transport.ended, options);
  const shown = new LastShownBytes();
  for (let again = false; ; again = true) {
    let end: unknown = null;
    try {
      const source =
        again && !shown.isEmpty
          ? continueAfter(client, id, shown, options)
          : client.logs(id, { ...options, follow: true, again });
      for await (const bytes of source) {
        reopening.alive();
        if (shown.add(bytes).hasGap) options.missing();
        yield bytes;
      }
      return;
    } catch (error) {
      end = error;
    }
    await reopening.pause(end);
  }
}

/** Yields the output after `shown`: first the stored part, then new output. */
async function* continueAfter(
  client: LogReader,
  id: string,
  shown: LastShownBytes,
  options: FollowLogsOptions,
): AsyncGenerator<Uint8Array> {
  const open = (follow: boolean, tail?: number) =>
    client.logs(id, { ...options, follow, tail, again: true });
  const read = (tail?: number) => readAll(open(false, tail));
  let kept = await read(TAIL_LINES);
  let from = shown.endIn(kept);
  if (from === null) {
    kept = await read();
    from = shown.endIn(kept);
  }
  if (from === null) options.missing();
  if (kept.length === 0) {
    yield* open(true);
    return;
  }
  yield kept.subarray(from ?? 0);
  // All of `kept` has now been shown. Start the new stream with its last lines, so that the two
  // overlap and no output is missed.
  const lines = Math.min(TAIL_LINES, countLines(kept));
  yield* after(shown, lines, open(true, lines + 1));
}

/**
 * Yields the part of `stream` that follows `shown`. About the first `lines` lines of the stream
 * have already been shown.
 */
async function* after(
  shown: LastShownBytes,
  lines: number,
  stream: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let head: Buffer | null = Buffer.alloc(0);
  for await (const bytes of stream) {
    if (head === null) {
      yield bytes;
      continue;
    }
    head = Buffer.concat([head, bytes]);
    const count = countLines(head);
    const from: number | null = count < lines ? null : shown.endIn(head);
    // If this many lines have no match, the shown lines are no longer stored, and everything is
    // new.
    if (from === null && count < lines + TAIL_LINES && head.length < BUFFERED_BYTES) continue;
    yield head.subarray(from ?? 0);
    head = null;
  }
}

/** The last bytes that were yielded. */
class LastShownBytes {
  #bytes: Buffer = Buffer.alloc(0);

  get isEmpty(): boolean {
    return this.#bytes.length === 0;
  }

  /** Forgets everything up to the notice of a gap, because the node does not store the notice. */
  add(bytes: Uint8Array): { readonly hasGap: boolean } {
    const joined = Buffer.concat([this.#bytes, bytes]);
    const from = Math.max(0, this.#bytes.length - MISSING_OUTPUT.length);
    const hasGap = joined.includes(MISSING_OUTPUT, from);
    const rest = hasGap
      ? joined.subarray(joined.lastIndexOf(MISSING_OUTPUT) + MISSING_OUTPUT.length)
      : joined;
    // Copy the bytes, because a view would keep the whole chunk in memory.
    this.#bytes = Buffer.from(rest.subarray(-REMEMBERED_BYTES));
    return { hasGap };
  }

  /** The position in `text` where these bytes end, or null if `text` does not contain them. */
  endIn(text: Buffer): number | null {
    const whole = text.lastIndexOf(this.#bytes);
    if (whole >= 0) return whole + this.#bytes.length;
    // Look for a partial match, because `text` may start with only the last few of the remembered
    // lines.
    for (
      let at = this.#bytes.indexOf(NEWLINE) + 1;
      at > 0 && at < this.#bytes.length;
      at = this.#bytes.indexOf(NEWLINE, at) + 1
    ) {
      const rest = this.#bytes.subarray(at);
      if (rest.length <= text.length && text.subarray(0, rest.length).equals(rest))
        return rest.length;
    }
    return null;
  }
}

/** Returns at least the last `BUFFERED_BYTES` of the stream. */
async function readAll(stream: AsyncIterable<Uint8Array>): Promise<Buffer> {
  let pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of stream) {
    pieces.push(piece);
    bytes += piece.length;
    if (bytes < 2 * BUFFERED_BYTES) continue;
    pieces = [Buffer.concat(pieces).subarray(-BUFFERED_BYTES)];
    bytes = BUFFERED_BYTES;
  }
  return Buffer.concat(pieces);
}

function countLines(text: Buffer): number {
  let count = 0;
  for (let at = text.indexOf(NEWLINE); at >= 0; at = text.indexOf(NEWLINE, at + 1)) count += 1;
  return count;
}

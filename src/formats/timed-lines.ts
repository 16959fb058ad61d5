/**
 * Output in which each line begins with its time and a space: `2026-03-01T12:00:00.000Z ready`.
 * Runtimes return it for `LogQuery.timestamps`, and nodes store it for ended instances.
 */
import { limits } from '../core/base/limits/limits.ts';

const NEWLINE = 0x0a;
const TIMESTAMP_BYTES = formatTimestamp(0).length;

/** The line that a reader gets in place of output that its node has discarded. */
export const MISSING_OUTPUT = '[tendril: some output may be missing here]\n';

export function formatTimestamp(atMs: number): Buffer {
  return Buffer.from(`${new Date(atMs).toISOString()} `);
}

export interface TimedLine {
  readonly atMs: number;
  /** Without the line feed. */
  readonly text: string;
  /** Set if the next one is the rest of the same line. */
  readonly continues?: true;
}

export function isGap({ text }: TimedLine): boolean {
  return text.length === MISSING_OUTPUT.length - 1 && MISSING_OUTPUT.startsWith(text);
}

/** Yields batches of lines. A line above `limits.logLineBytes` may become several. */
export async function* parseTimedLines(
  timed: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<readonly TimedLine[]> {
  const decoder = new TextDecoder();
  let rest = '';
  const parse = (line: string): TimedLine => ({
    atMs: Math.max(0, Date.parse(line.slice(0, TIMESTAMP_BYTES - 1)) || 0),
    text: line.slice(TIMESTAMP_BYTES),
  });
  for await (const chunk of timed)
    for (let at = 0; at < chunk.length; at += limits.logLineBytes) {
      const bytes = chunk.subarray(at, at + limits.logLineBytes);
      const lines = (rest + decoder.decode(bytes, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      const parsed = lines.map(parse);
      if (rest.length > TIMESTAMP_BYTES + limits.logLineBytes) {
        // One character stays, so that every line has a last piece.
        const last = [...rest.slice(-2)].at(-1) ?? '';
        parsed.push({ ...parse(rest.slice(0, -last.length)), continues: true });
        rest = rest.slice(0, TIMESTAMP_BYTES) + last;
      }
      yield parsed;
    }
  if (rest.length > TIMESTAMP_BYTES) yield [parse(rest)];
}

/**
 * Returns the whole lines of `older` that precede the output that begins with `newer`. The two
 * overlap while an instance is being removed, or if a crash has interrupted its removal.
 */
export function linesBefore(older: Uint8Array, newer: Uint8Array): Buffer {
  const bytes = Buffer.from(older.buffer, older.byteOffset, older.length);
  const firstLine = newer.subarray(0, newer.indexOf(NEWLINE) + 1 || newer.length);
  const at = firstLine.length > TIMESTAMP_BYTES ? bytes.indexOf(firstLine) : -1;
  if (at >= 0) return bytes.subarray(0, at);
  return (bytes.at(-1) ?? NEWLINE) === NEWLINE ? bytes : Buffer.concat([bytes, Buffer.of(NEWLINE)]);
}

/** Returns the line that marks a gap before `timed`, with the time of its first line. */
export function gapBefore(timed: Uint8Array): Buffer {
  return Buffer.concat([timed.subarray(0, TIMESTAMP_BYTES), Buffer.from(MISSING_OUTPUT)]);
}

/** Selects output lines. The fields have the same meaning as in `LogQuery`. */
export interface LineSelection {
  readonly sinceMs?: number | undefined;
  readonly tailLines?: number | undefined;
  readonly timestamps?: boolean | undefined;
}

/** Returns the selected lines of `timed`, which must be finite. */
export async function* selectLines(
  timed: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { sinceMs = 0, tailLines, timestamps }: LineSelection,
): AsyncGenerator<Uint8Array> {
  let selected: Buffer[] = [];
  for await (const lines of linesOf(timed)) {
    for (const line of lines) {
      const atMs = Date.parse(line.toString('latin1', 0, TIMESTAMP_BYTES - 1));
      if (atMs >= sinceMs) selected.push(timestamps ? line : line.subarray(TIMESTAMP_BYTES));
    }
    if (tailLines === undefined) yield Buffer.concat(selected.splice(0));
    else if (selected.length > 2 * tailLines) selected = last(selected, tailLines);
  }
  if (tailLines !== undefined) yield Buffer.concat(last(selected, tailLines));
}

function last<T>(items: readonly T[], count: number): T[] {
  return items.slice(Math.max(0, items.length - count));
}

/** For each chunk, yields the lines that it completes, including their line endings. */
async function* linesOf(
  output: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<readonly Buffer[]> {
  let begun: Uint8Array[] = [];
  for await (const chunk of output) {
    const lines: Buffer[] = [];
    let from = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, from)) {
      lines.push(Buffer.concat([...begun, chunk.subarray(from, end + 1)]));
      begun = [];
      from = end + 1;
    }
    if (from < chunk.length) begun.push(chunk.subarray(from));
    yield lines;
  }
  if (begun.length > 0) yield [Buffer.concat(begun)];
}

/**
 * Streams this process's own log: from the journal if systemd collects it, and otherwise
 * from memory.
 */
import { PassThrough } from 'node:stream';
import { logLimits } from '../../core/base/limits/log-limits.ts';
import { redact } from '../../core/model/redact.ts';
import { formatTimestamp } from '../../formats/timed-lines.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { findJournalUnit, type JournalQuery, readJournal } from './journal.ts';
import type { OwnLogLine, RecentLines } from './recent-lines.ts';

/** Yields one line per chunk, each beginning with its time in UTC. */
export async function* readOwnLog(
  recent: RecentLines,
  { follow, signal, sinceMs = 0, tailLines = Infinity }: LogQuery,
): AsyncGenerator<Uint8Array> {
  const query = { follow, signal, lines: Math.min(tailLines, logLimits.ownLogLinesFromJournal) };
  const unit = await findJournalUnit(signal);
  const lines = unit === null ? readRecent(recent, query) : readJournal(unit, query);
  for await (const { atMs, text } of lines)
    if (atMs >= sinceMs) yield Buffer.from(`${formatTimestamp(atMs)}${redact(text)}\n`);
}

async function* readRecent(
  recent: RecentLines,
  { follow, lines, signal }: JournalQuery,
): AsyncGenerator<OwnLogLine> {
  const kept = recent.all();
  const tail = kept.slice(Math.max(0, kept.length - lines));
  if (!follow || signal.aborted) return yield* tail;
  const later = new PassThrough({ objectMode: true });
  const end = () => {
    unsubscribe();
    signal.removeEventListener('abort', end);
    later.end();
  };
  const unsubscribe = recent.subscribe((line) => {
    // End the stream of a reader that has stalled, rather than buffer for it without limit.
    if (later.writableLength < logLimits.ownLogLinesInMemory) later.write(line);
    else end();
  });
  signal.addEventListener('abort', end);
  try {
    yield* tail;
    yield* later;
  } finally {
    end();
  }
}

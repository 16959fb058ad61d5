/**
 * Reads this process's log back from the systemd journal. Unlike memory, the journal also has the
 * lines of earlier runs, the stack trace of a crash, and systemd's record of how a run ended.
 */
import { spawn } from 'node:child_process';
import { fstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import * as z from 'zod/mini';
import { parseJson } from '../../core/base/parse-json.ts';
import { escapeControls, formatLine } from './logger.ts';
import type { OwnLogLine } from './recent-lines.ts';

const entrySchema = z.object({
  __REALTIME_TIMESTAMP: z.string().check(z.regex(/^\d{4,18}$/)),
  /** The journal exports a message with control characters as an array of bytes. */
  MESSAGE: z.union([z.string(), z.array(z.number())]),
});
const jsonLineSchema = z.looseObject({ level: z.string(), msg: z.string() });

export interface JournalQuery {
  /** How many of the latest lines to start with. */
  readonly lines: number;
  readonly follow: boolean;
  readonly signal: AbortSignal;
}

/**
 * Returns the systemd unit whose journal has this process's log. Returns null if the log goes
 * elsewhere, or if this user cannot read the journal.
 */
export async function findJournalUnit(signal: AbortSignal): Promise<string | null> {
  // The variable alone proves nothing, because a process inherits it even if its standard error is
  // redirected (systemd.exec(5)).
  const { dev, ino } = fstatSync(2, { bigint: true });
  if (process.env.JOURNAL_STREAM !== `${dev}:${ino}`) return null;
  const groups = await readFile('/proc/self/cgroup', 'utf8').catch(() => '');
  const unit = groups.split(/[/\n]/).findLast((name) => name.endsWith('.service'));
  if (unit === undefined) return null;
  for await (const _line of readJournal(unit, { lines: 1, follow: false, signal })) return unit;
  return null;
}

/** Yields the unit's lines, oldest first. Yields nothing if `journalctl` is missing or fails. */
export async function* readJournal(
  unit: string,
  { follow, lines, signal }: JournalQuery,
): AsyncGenerator<OwnLogLine> {
  // Instances are in the unit's control group too, so `--unit` would include what they send to
  // syslog. Match only our own output, and systemd's messages about the unit.
  const own = [`_SYSTEMD_UNIT=${unit}`, `_UID=${process.getuid?.()}`, '_TRANSPORT=stdout'];
  const matches = [...own, '+', `UNIT=${unit}`, '_PID=1'];
  const format = ['--quiet', '--all', '--output=json', '--output-fields=MESSAGE'];
  // Without `--merge`, `--follow` shows only the current boot.
  const range = [`--lines=${lines}`, ...(follow ? ['--follow', '--merge'] : [])];
  const child = spawn('journalctl', [...format, ...range, ...matches], {
    signal,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  child.on('error', () => undefined); // the output ends, too
  try {
    for await (const exported of createInterface({ input: child.stdout })) {
      const entry = entrySchema.safeParse(parseJson(exported)).data;
      if (entry === undefined) continue;
      const { MESSAGE: message, __REALTIME_TIMESTAMP: microseconds } = entry;
      const written = typeof message === 'string' ? message : Buffer.from(message).toString();
      yield { atMs: Number(microseconds.slice(0, -3)), text: toText(written) };
    }
  } finally {
    child.kill();
  }
}

/** Converts a line of `jsonLogger` to the text format, and leaves any other line as it is. */
function toText(written: string): string {
  const line = jsonLineSchema.safeParse(parseJson(written)).data;
  if (line === undefined) return escapeControls(written);
  const { level, msg, node: _node, time: _time, ...fields } = line;
  return formatLine(level, fields, msg);
}

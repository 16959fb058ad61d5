/** Writes log lines to stderr: as JSON (pino) for programs, or as readable lines for a terminal. */

import { pino } from 'pino';
import { escapeUnprintable } from '../../core/model/messages/unprintable.ts';
import type { Logger } from '../../ports/logger.ts';
import type { RecentLines } from './recent-lines.ts';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];
type LogFields = Readonly<Record<string, unknown>>;

export function jsonLogger(level: LogLevel, base: Readonly<Record<string, string>>): Logger {
  return pino(
    {
      level,
      base,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    pino.destination({ dest: 2, sync: true }),
  );
}

export function textLogger(level: LogLevel, write: (line: string) => void): Logger {
  return loggerFrom(level, (at, fields, message) =>
    write(`${new Date().toISOString().slice(11, 23)} ${formatLine(at, fields, message)}\n`),
  );
}

/** Wraps `logger`, so that its lines are also added to `recent`. */
export function recordingLogger(logger: Logger, level: LogLevel, recent: RecentLines): Logger {
  return loggerFrom(level, (at, fields, message) => {
    logger[at](fields, message);
    recent.add(formatLine(at, fields, message));
  });
}

/** Creates a logger that passes the lines of `level` and above to `write`. */
function loggerFrom(
  level: LogLevel,
  write: (at: LogLevel, fields: LogFields, message: string) => void,
): Logger {
  const from = LOG_LEVELS.indexOf(level);
  const line = (at: LogLevel) => (fields: LogFields, message: string) => {
    if (LOG_LEVELS.indexOf(at) >= from) write(at, fields, message);
  };
  return { debug: line('debug'), info: line('info'), warn: line('warn'), error: line('error') };
}

/** Formats a line without its time: `warn  cannot pull image=nginx`. */
export function formatLine(level: string, fields: LogFields, message: string): string {
  const rest = Object.entries(fields)
    .filter(([, value]) => value !== '' && value !== undefined)
    .map(([key, value]) => ` ${key}=${quoted(value)}`);
  return escapeControls(`${level.padEnd(5)} ${message}${rest.join('')}`);
}

/**
 * Reasons and names come from other machines, so their control characters must not reach the
 * terminal. JSON escapes only those below U+0020.
 */
export function escapeControls(text: string): string {
  return escapeUnprintable(text).replaceAll('\t', '\\u0009').replaceAll('\n', '\\u000a');
}

function quoted(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return /^[\w./:@+-]*$/.test(text) ? text : JSON.stringify(text);
}

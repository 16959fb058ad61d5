/** Writes log lines to stderr: as JSON (pino) for programs, or as readable lines for a terminal. */
import { pino } from 'pino';
import type { Logger } from '../../ports/logger.ts';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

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
  const from = LOG_LEVELS.indexOf(level);
  const line = (at: LogLevel) => (fields: Readonly<Record<string, unknown>>, message: string) => {
    if (LOG_LEVELS.indexOf(at) < from) return;
    const rest = Object.entries(fields)
      .filter(([, value]) => value !== '' && value !== undefined)
      .map(([key, value]) => ` ${key}=${quoted(value)}`);
    const text = escapeControls(`${message}${rest.join('')}`);
    write(`${new Date().toISOString().slice(11, 23)} ${at.padEnd(5)} ${text}\n`);
  };
  return { debug: line('debug'), info: line('info'), warn: line('warn'), error: line('error') };
}

/**
 * Reasons and names come from other machines, so their control characters must not reach the
 * terminal. JSON escapes only those below U+0020.
 */
function escapeControls(text: string): string {
  return text.replace(
    /\p{Cc}/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function quoted(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return /^[\w./:@+-]*$/.test(text) ? text : JSON.stringify(text);
}

/** Parses `--since` and `--until`. A time without a time zone is local. */
import { InvalidArgumentError } from 'commander';
import { parseDurationMs } from '../../core/base/duration.ts';

const UNIT = /(\d) ?(?:(s)ec(?:ond)?s?|(m)in(?:ute)?s?|(h)(?:ou)?rs?|(d)ays?|(w)eeks?)/g;
const DAY = /^(today|yesterday|(\d{4})-(\d\d)-(\d\d))(?:[t ]|$)/;
const TIME = /^(\d\d?):(\d\d)(?::(\d\d)(\.\d+)?)? ?(z|utc|([+-])([01]\d)(?::?([0-5]\d))?)?$/;

/** A day without a time means its first moment for `since`, and its last one for `until`. */
export function parseTime(written: string, nowMs: number, end: 'since' | 'until'): number {
  const text = written.trim().toLowerCase();
  const agoMs = text === 'now' ? 0 : parseAgoMs(text);
  const atMs = agoMs === null ? parseDate(text, nowMs, end) : nowMs - agoMs;
  if (atMs !== null && atMs <= 10 ** 13) return Math.max(0, Math.round(atMs));
  throw new InvalidArgumentError(
    'Expected a duration such as 10m or "2 days ago", or a time such as 14:30, yesterday or "2026-03-01 22:00".',
  );
}

function parseAgoMs(text: string): number | null {
  const short = text
    .replace(/^-| ago$/g, '')
    .replace(UNIT, '$1$2$3$4$5$6')
    .replace(/(?<![\d.])([\d.]{1,9}) ?w/, (_, weeks) => `${Number(weeks) * 7}d`)
    .replace(/(?<=[a-z]) | (?=[a-z])/g, '');
  return parseDurationMs(short);
}

function parseDate(text: string, nowMs: number, end: 'since' | 'until'): number | null {
  const [prefix = '', word, year, month, day] = DAY.exec(text) ?? [];
  const date = year ? new Date(Number(year), Number(month) - 1, Number(day), 12) : new Date(nowMs);
  // `Date` turns the 30th of February into a day in March.
  if (year && (date.getMonth() + 1 !== Number(month) || date.getDate() !== Number(day)))
    return null;
  if (word === 'yesterday') date.setDate(date.getDate() - 1);
  if (word !== undefined && prefix === text)
    return end === 'since' ? date.setHours(0, 0, 0, 0) : date.setHours(23, 59, 59, 999);

  const time = TIME.exec(text.slice(prefix.length));
  if (time === null) return null;
  const numberAt = (at: number) => Number(time[at] ?? 0);
  const [hours, minutes, seconds] = [numberAt(1), numberAt(2), numberAt(3)];
  if (hours * 60 + minutes > 24 * 60 || minutes > 59 || seconds > 59) return null;
  const clock = [hours, minutes, seconds, Math.round(numberAt(4) * 1_000)] as const;
  if (time[5] === undefined) return date.setHours(...clock);
  const offsetMs = (time[6] === '-' ? -1 : 1) * (numberAt(7) * 60 + numberAt(8)) * 60_000;
  return Date.UTC(date.getFullYear(), date.getMonth(), date.getDate(), ...clock) - offsetMs;
}

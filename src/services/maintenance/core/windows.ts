/**
 * Turns maintenance windows into periods of time. A window is open exactly while the wall clock at
 * the site shows one of its times, so a change to summer time can shorten or skip it, but never
 * moves it into opening hours.
 */
import { type MaintenanceWindow, WEEKDAYS } from '../../../core/model/rollouts/maintenance.ts';

export interface MaintenanceSchedule {
  readonly windows: readonly MaintenanceWindow[];
  readonly timeZone: string;
}

export interface OpenPeriod {
  readonly opensAtMs: number;
  readonly closesAtMs: number;
}

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const WEEK_MS = 7 * DAY_MS;
/** The first Monday of Unix time. */
const MONDAY_MS = 4 * DAY_MS;

/**
 * The period that contains `nowMs`, in which case `opensAtMs` is `nowMs`, or else the next one.
 * Adjacent windows form one period. If they cover the whole week, `closesAtMs` is infinite.
 */
export function findOpenPeriod(schedule: MaintenanceSchedule, nowMs: number): OpenPeriod {
  const opensAtMs = findFirstTime(schedule, nowMs, true);
  return { opensAtMs, closesAtMs: findFirstTime(schedule, opensAtMs, false) };
}

/** The weekday and the time at the site, such as `Tue 02:00`. */
export function formatOpening({ timeZone }: MaintenanceSchedule, atMs: number): string {
  const wall = new Date(atMs + offsetMs(timeZone, atMs));
  return `${wall.toUTCString().slice(0, 3)} ${wall.toISOString().slice(11, 16)}`;
}

function findFirstTime(schedule: MaintenanceSchedule, fromMs: number, isOpen: boolean): number {
  const ranges = schedule.windows.flatMap(rangesInWeek);
  const edges = ranges.flatMap(({ lengthMs, startMs }) => [startMs, startMs + lengthMs]);
  // Summer time can skip a weekly window once.
  for (let atMs = fromMs; atMs < fromMs + 3 * WEEK_MS;) {
    const wallMs = atMs + offsetMs(schedule.timeZone, atMs) - MONDAY_MS;
    if (ranges.some((one) => inWeek(wallMs - one.startMs) < one.lengthMs) === isOpen) return atMs;
    const edgeMs = atMs + Math.min(...edges.map((edge) => inWeek(edge - wallMs) || WEEK_MS));
    atMs = findOffsetChange(schedule.timeZone, atMs, edgeMs) ?? edgeMs;
  }
  return Number.POSITIVE_INFINITY;
}

function rangesInWeek({ days = [...WEEKDAYS], from, to }: MaintenanceWindow) {
  const lengthMs = sinceMidnightMs(to) - sinceMidnightMs(from) + (to < from ? DAY_MS : 0);
  return days.map((day) => ({
    startMs: WEEKDAYS.indexOf(day) * DAY_MS + sinceMidnightMs(from),
    lengthMs,
  }));
}

function sinceMidnightMs(time: string): number {
  return (Number(time.slice(0, 2)) * 60 + Number(time.slice(3))) * MINUTE_MS;
}

function inWeek(ms: number): number {
  return ((ms % WEEK_MS) + WEEK_MS) % WEEK_MS;
}

function findOffsetChange(timeZone: string, fromMs: number, toMs: number): number | null {
  const before = offsetMs(timeZone, fromMs);
  if (offsetMs(timeZone, toMs) === before) return null;
  let [low, high] = [Math.floor(fromMs / MINUTE_MS), Math.ceil(toMs / MINUTE_MS)];
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (offsetMs(timeZone, middle * MINUTE_MS) === before) low = middle;
    else high = middle;
  }
  return high * MINUTE_MS;
}

/** Creating a format takes a hundred times as long as using it. */
const formats = new Map<string, Intl.DateTimeFormat>();

function offsetMs(timeZone: string, atMs: number): number {
  const format =
    formats.get(timeZone) ??
    new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  formats.set(timeZone, format);
  const [, sign = '+', time = '00:00'] = /GMT([+-])(\d\d:\d\d)/.exec(format.format(atMs)) ?? [];
  return (sign === '-' ? -1 : 1) * sinceMidnightMs(time);
}

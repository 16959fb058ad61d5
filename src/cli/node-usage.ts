/** Formats a node's resource usage over time for `tendril describe node`. */
import {
  type NodeUsageView,
  READING_MS,
  USED_RESOURCES,
  type UseFigures,
} from '../core/model/messages/node-use.ts';
import { formatAge } from './output/age.ts';
import { formatSectionTable } from './output/fields.ts';

const READINGS_PER_HOUR = 3_600_000 / READING_MS;
const READINGS_PER_DIGIT = 3;

export function formatUsage({ use }: NodeUsageView, lineWidth?: number): string {
  if (use === null) return 'not known yet\n';
  const { length } = use.cpu.readings;
  const isLonger = length > READINGS_PER_HOUR;
  const time = formatAge(length * READING_MS).toUpperCase();
  const rows = USED_RESOURCES.map((resource) => {
    const { all, lastHour, readings } = use[resource];
    const figures = [...cellsOf(lastHour), ...(isLonger ? cellsOf(all) : [])];
    return [resource, percent(readings.at(-1)), ...figures, digitsOf(readings)];
  });
  const longer = isLonger ? [`MEAN ${time}`, 'P95', 'MAX'] : [];
  const head = ['RESOURCE', 'NOW', 'MEAN 1H', 'P95', 'MAX', ...longer, 'LAST HOUR IN 10%'];
  return formatSectionTable({ head, rows }, lineWidth);
}

function cellsOf(figures: UseFigures | null): readonly string[] {
  return [percent(figures?.mean), percent(figures?.p95), percent(figures?.max)];
}

function percent(amount: number | null | undefined): string {
  return amount === null || amount === undefined ? '' : `${amount}%`;
}

/**
 * Formats the readings as digits such as `0012334`. Each digit is the highest reading in three
 * minutes, in tens of percent.
 */
function digitsOf(readings: readonly (number | null)[]): string {
  const lastHour = readings.slice(-READINGS_PER_HOUR);
  let digits = '';
  for (let end = lastHour.length; end > 0; end -= READINGS_PER_DIGIT) {
    const some = lastHour.slice(Math.max(0, end - READINGS_PER_DIGIT), end);
    const known = some.filter((reading) => reading !== null);
    digits = `${known.length === 0 ? '-' : Math.min(9, Math.floor(Math.max(...known) / 10))}${digits}`;
  }
  return digits;
}

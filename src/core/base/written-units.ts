/** Amounts as they are written in manifests. */
import { formatDuration, parseDurationMs } from './duration.ts';
import { formatBytes, formatCores, parseBytes, parseCores } from './quantity.ts';

export const writtenCores = exactly(formatCores, parseCores);
export const writtenBytes = exactly(formatBytes, parseBytes);
export const writtenDuration = exactly(formatDuration, parseDurationMs);

/**
 * Wraps `format` so that it never loses precision: a value is written with a unit only if that
 * string parses back to the same value, and as a plain number otherwise.
 */
function exactly(format: (value: number) => string, parse: (text: string) => number | null) {
  return (value: number): string | number => {
    const text = format(value);
    return parse(text) === value && !/^\d+$/.test(text) ? text : value;
  };
}

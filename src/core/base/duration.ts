/** Durations as people write them, such as `1h30m`. */
const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

export const DURATION_PATTERN = /^(\d+(\.\d+)?(ms|s|m|h|d))+$/;

/**
 * Parses `90s`, `1h30m` or `500ms` to milliseconds. Returns null if the string is not a duration.
 */
export function parseDurationMs(text: string): number | null {
  if (!DURATION_PATTERN.test(text)) return null;
  let totalMs = 0;
  for (const [, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d)/gy))
    totalMs += Number(amount) * (UNIT_MS[unit as string] as number);
  return Math.round(totalMs);
}

/** The shortest exact representation: `1m30s` for 90,000. */
export function formatDuration(ms: number): string {
  if (ms === 0) return '0s';
  let remainingMs = ms;
  let text = '';
  for (const [unit, size] of [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['m', 60_000],
    ['s', 1_000],
    ['ms', 1],
  ] as const) {
    const count = Math.floor(remainingMs / size);
    if (count > 0) text += `${count}${unit}`;
    remainingMs -= count * size;
  }
  return text;
}

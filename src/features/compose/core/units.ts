/** Amounts and durations as Docker reads them. */
const BYTES = /^(\d+(?:\.\d+)?) ?([kmgt])?i?b?$/i;

/** Parses `512m` or `1.5GB` to bytes, in powers of 1024. Returns null if it is not an amount. */
export function parseBinaryBytes(text: string): number | null {
  const [, amount, unit = ''] = BYTES.exec(text) ?? [];
  if (amount === undefined) return null;
  return Math.floor(Number(amount) * 1024 ** ' kmgt'.indexOf(unit.toLowerCase() || ' '));
}

/** Writes permission bits as manifests do, such as `0644`. */
export function formatMode(mode: number): string {
  return mode.toString(8).padStart(4, '0');
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/** Parses `1m30s` or `0` to whole milliseconds. Returns null if it is not a duration. */
export function parseGoDurationMs(text: string): number | null {
  if (text === '0') return 0;
  let [totalMs, length] = [0, 0];
  for (const [part, amount, unit = ''] of text.matchAll(/(\d+(?:\.\d+)?)([num]s|[smhdw])/gy)) {
    totalMs += Number(amount) * (UNIT_MS[unit] ?? 0);
    length += part.length;
  }
  return length > 0 && length === text.length ? Math.round(totalMs) : null;
}

/** Amounts of memory as Docker reads them: all units are powers of 1024. */
const PATTERN = /^(\d+(?:\.\d+)?) ?([kmgt])?i?b?$/i;

/** Parses `512m` or `1.5GB` to bytes. Returns null if the string is not an amount. */
export function parseBinaryBytes(text: string): number | null {
  const [, amount, unit = ''] = PATTERN.exec(text) ?? [];
  if (amount === undefined) return null;
  return Math.round(Number(amount) * 1024 ** ' kmgt'.indexOf(unit.toLowerCase() || ' '));
}

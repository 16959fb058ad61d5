/** Amounts of memory and CPU as people write them, such as `64Mi` and `250m`. */
const BYTES: Readonly<Record<string, number>> = {
  '': 1,
  k: 1e3,
  K: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
};

export const BYTES_PATTERN = /^(\d+(?:\.\d+)?)(k|K|M|G|T|Ki|Mi|Gi|Ti)?B?$/;
export const CORES_PATTERN = /^(\d+(?:\.\d+)?)(m)?$/;

/**
 * Parses an amount of memory such as `64Mi`, `1G` or `1500` into bytes. Returns null if the string
 * is invalid.
 */
export function parseBytes(text: string): number | null {
  const match = BYTES_PATTERN.exec(text);
  return match ? Math.round(Number(match[1]) * (BYTES[match[2] ?? ''] as number)) : null;
}

/**
 * Formats bytes exactly, in the largest binary unit that gives a whole number, or else as plain
 * bytes.
 */
export function formatBytes(bytes: number): string {
  for (const unit of ['Ti', 'Gi', 'Mi', 'Ki'] as const) {
    const size = BYTES[unit] as number;
    if (bytes >= size && bytes % size === 0) return `${bytes / size}${unit}`;
  }
  return String(bytes);
}

/** Formats bytes with three significant digits, rounded down: `7.59Gi`. */
export function roundBytes(bytes: number): string {
  for (const unit of ['Ti', 'Gi', 'Mi', 'Ki'] as const) {
    const amount = bytes / (BYTES[unit] as number);
    const scale = amount >= 100 ? 1 : amount >= 10 ? 10 : 100;
    if (amount >= 1) return `${Math.floor(amount * scale) / scale}${unit}`;
  }
  return `${Math.floor(bytes)}B`;
}

/**
 * Parses an amount of CPU such as `250m` (millicores) or `0.25` into cores. Returns null if the
 * string is invalid.
 */
export function parseCores(text: string): number | null {
  const match = CORES_PATTERN.exec(text);
  if (!match) return null;
  return match[2] ? Number(match[1]) / 1000 : Number(match[1]);
}

export function formatCores(cores: number): string {
  return Number.isInteger(cores) ? String(cores) : `${Math.round(cores * 1000)}m`;
}

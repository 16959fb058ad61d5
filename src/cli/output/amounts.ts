/** Rounded amounts for tables. For exact ones, see core/base/quantity.ts. */

/** Formats an amount of CPU, given in thousandths of a core, as `250m`, `1.5` or `24`. */
export function readableCpu(milli: number): string {
  if (milli < 1000) return `${Math.round(milli)}m`;
  const cores = milli / 1000;
  // Round down, so that a service that needs the displayed amount still fits.
  return cores < 10 ? String(Math.floor(cores * 10) / 10) : String(Math.floor(cores));
}

/** Formats a number of bytes with a binary unit, such as `512Mi` or `7.6Gi`. */
export function readableBytes(bytes: number): string {
  for (const [unit, size] of [
    ['Ti', 2 ** 40],
    ['Gi', 2 ** 30],
    ['Mi', 2 ** 20],
    ['Ki', 2 ** 10],
  ] as const)
    if (bytes >= size) {
      const amount = bytes / size;
      return `${amount < 10 ? Number(amount.toFixed(1)) : Math.round(amount)}${unit}`;
    }
  return `${Math.round(bytes)}B`;
}

export function readableDistance(km: number): string {
  return `${km < 10 ? Number(km.toFixed(1)) : Math.round(km)} km`;
}

export function readablePercent(ratio: number): string {
  return `${Math.round(ratio * 100)}%`;
}

/**
 * Decides which copies of one application at one site a store may delete.
 *
 * Invariant:
 *  - backups/store-decides-retention: Whatever a site uploads, a copy stays for `retain` after the
 *    arrival of the copies that supersede it.
 */
import type { CopyRecord } from './messages.ts';

/** `hasOutlived` tells whether a time on the store's clock is longer ago than `retain`. */
export function findExpiredCopies(
  records: readonly CopyRecord[],
  hasOutlived: (stampMs: number) => boolean,
): CopyRecord[] {
  const allSeries = new Map<string, CopyRecord[]>();
  for (const record of records.toSorted((a, b) => a.sequence - b.sequence)) {
    const key = `${record.copy.snapshot?.node} ${record.copy.snapshot?.trigger}`;
    const series = allSeries.get(key) ?? [];
    series.push(record);
    allSeries.set(key, series);
  }
  const orderOf = ({ copy }: CopyRecord) => copy.snapshot?.order ?? 0;
  return [...allSeries.values()].flatMap((series) => {
    const old = series.filter(({ storedAtMs }) => hasOutlived(storedAtMs));
    return old.filter((record, at) => {
      // A later copy can raise `keep`, but not lower it.
      const keep = Math.max(record.copy.keep, series.at(-1)?.copy.keep ?? 0);
      return old.slice(at + 1).filter((later) => orderOf(later) >= orderOf(record)).length >= keep;
    });
  });
}

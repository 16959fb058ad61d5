/**
 * Decides when a node measures its volumes, and which sizes it reports. Each new size crosses the
 * uplink and enters the log of every orchestrator above, so small changes are left out.
 *
 *  - volumes/sizes-stay-cheap: Scans take a fixed share of the time however many files there are,
 *    apart from one scan of each volume a day.
 */
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { isHostFolders } from '../../core/model/spec/volume.ts';

const INTERVAL_MS = { first: 300_000, usual: 3_600_000, max: 86_400_000 };
const TIME_SHARE = 0.0005;
const CHANGE = { share: 0.05, bytes: 1024 * 1024 };

export class SizeTracker {
  /** By volume id. Times are monotonic. */
  readonly #sizes = new Map<
    string,
    { readonly bytes: number | undefined; readonly dueMs: number }
  >();
  #count = 1;

  sizeOf({ id }: VolumeReport): number | undefined {
    return this.#sizes.get(id)?.bytes;
  }

  /** A host folder may be a whole file server, so it is scanned only if backups read it anyway. */
  findDue(reports: readonly VolumeReport[], nowMs: number): VolumeReport | undefined {
    const wanted = reports.filter(
      ({ backup, name, state }) =>
        state !== 'missing' && (backup?.overdueAtMs !== undefined || !isHostFolders(name)),
    );
    const ids = new Set(wanted.map(({ id }) => id));
    for (const id of this.#sizes.keys()) if (!ids.has(id)) this.#sizes.delete(id);
    this.#count = wanted.length;
    return wanted.find(({ id }) => (this.#sizes.get(id)?.dueMs ?? nowMs) <= nowMs);
  }

  /** `bytes` is undefined if the scan has failed. */
  record({ id }: VolumeReport, bytes: number | undefined, startMs: number, endMs: number): void {
    const before = this.#sizes.get(id)?.bytes;
    const isMinor =
      before !== undefined &&
      Math.abs((bytes ?? before) - before) < Math.max(CHANGE.bytes, CHANGE.share * before);
    // The first scan of a new volume comes before its program has filled it.
    const minMs = this.#sizes.has(id) ? INTERVAL_MS.usual : INTERVAL_MS.first;
    const intervalMs = Math.max(minMs, ((endMs - startMs) * this.#count) / TIME_SHARE);
    this.#sizes.set(id, {
      bytes: isMinor ? before : bytes,
      dueMs: endMs + Math.min(intervalMs, INTERVAL_MS.max),
    });
  }
}

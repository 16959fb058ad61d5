/** A node's measurements of its disk, and the verdicts that it derives from them (ADR 0039). */

export interface DiskCapacity {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface DiskUse {
  readonly bytes: number;
  /** The part of `bytes` that is on the disk of the data directory. */
  readonly localBytes: number;
  /** Whether the workload has a volume, a writable host folder, or a `VOLUME` in its image. */
  readonly keepsData?: boolean;
}

/**
 * The workloads to warn about or to stop because of their disk use. Both maps hold human-readable
 * reasons, keyed by workload id.
 */
export interface DiskVerdict {
  readonly warnings: ReadonlyMap<string, string>;
  readonly stops: ReadonlyMap<string, string>;
}

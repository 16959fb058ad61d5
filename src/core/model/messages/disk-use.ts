/** What a node measures of its disk, and what it concludes (ADR 0050). */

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

/** Reasons for people to read, by the id of the workload. */
export interface DiskVerdict {
  readonly warnings: ReadonlyMap<string, string>;
  readonly stops: ReadonlyMap<string, string>;
}

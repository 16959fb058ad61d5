/**
 * Keeps the tail of the output of instances that a node has removed, so that users can still see
 * why a release failed. Each line begins with its time (src/formats/timed-lines.ts).
 */
export interface RemovedOutputs {
  /**
   * Adds `output` to what is kept under this id, for `limits.removedOutputMs`, evicting the oldest
   * outputs if necessary. Failures are ignored, because an instance that has filled the disk must
   * still be removed.
   */
  keep(id: string, output: Uint8Array, gaps?: OutputGaps): Promise<void>;
  /** The ids that have output, in the order of their removal. */
  ids(): readonly string[];
  /**
   * Returns the instance's saved output, or null if there is none or it has expired or been
   * evicted.
   */
  read(id: string): Uint8Array | null;
}

/** Where output is missing, which is marked with `MISSING_OUTPUT`. */
export interface OutputGaps {
  readonly atStart: boolean;
  readonly atEnd: boolean;
}

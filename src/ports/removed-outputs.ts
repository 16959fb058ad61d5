/**
 * Keeps the tail of the output of instances that a node has removed, so that users can still see
 * why a release failed. Each line begins with its time (src/formats/timed-lines.ts).
 */
export interface RemovedOutputs {
  /**
   * Keeps `output` for `limits.removedOutputMs`, evicting the oldest outputs if necessary. Failures
   * are ignored, because an instance that has filled the disk must still be removed.
   */
  keep(id: string, output: Uint8Array): Promise<void>;
  /**
   * Returns the instance's saved output, or null if there is none or it has expired or been
   * evicted.
   */
  read(id: string): Uint8Array | null;
}

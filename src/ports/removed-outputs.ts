/**
 * The end of the output of the instances that a node has removed, so that users can still see why
 * a release has failed. Each line begins with its time (src/formats/timed-lines.ts).
 */
export interface RemovedOutputs {
  /**
   * Keeps `output` for `limits.removedOutputMs`. The oldest outputs make room for it. Failures are
   * ignored: an instance that has filled the disk must still be removed.
   */
  keep(id: string, output: Uint8Array): Promise<void>;
  /** null: there is none, it has expired, or it has made room for others. */
  read(id: string): Uint8Array | null;
}

export const telemetryLimits = {
  /**
   * Spans that one replica keeps for `tendril get traces`. Protects its memory. The user with the
   * most spans loses the oldest one.
   */
  keptSpans: 4_000,
  /** Steps of one request at one orchestrator. Protects other traces from a crash loop. */
  stepsPerRequest: 1_000,
  /** Length of a name in a span or a log record. Protects the size of a batch. */
  spanTextLength: 1_000,
  /** Length of an exported line of output. Longer lines are cut. Protects the size of a batch. */
  exportedLineLength: 16 * 1024,
  /**
   * Uncompressed size of a batch for the collector. Protects slow links from large retries.
   * @internal
   */
  exportBatchBytes: 256 * 1024,
  /** Largest `buffer` of an Exporter, for each signal. Protects the disk. */
  exportBufferBytes: 1024 ** 3,
  /** Records of one signal that wait to be written. Protects memory from a slow disk. */
  unwrittenExportBytes: 2 * 1024 * 1024,
  /** Headers of an Exporter. Protects the size of snapshots. */
  exporterHeaders: 16,
  /** Batches of sites that one replica relays at once. Protects its memory, and the collector. */
  relayedBatches: 32,
  /** Time for the collector to respond. Protects the exporter from servers that hang. */
  collectorTimeoutMs: 15_000,
  /** Instances whose output one replica exports. Protects the streams that users need. */
  exportedInstances: 200,
  /** Output that is read from one instance in a second. Protects the CPU of the orchestrator. */
  exportedBytesPerSecond: 128 * 1024,
} as const;

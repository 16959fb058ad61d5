/** The part of `limits` (limits.ts) about events, and about the output of instances. */
export const logLimits = {
  /** Events that an orchestrator keeps for `tendril events`. Protects its memory. */
  events: 2_000,
  /**
   * Events of one subject, above which its new events evict its own old ones first. Protects the
   * events of other subjects.
   */
  eventsPerSubject: 20,
  /** Events in the file of an orchestrator, until it is compacted. Protects its disk. */
  storedEvents: 4_000,
  /** Size of each of the two log files of an instance. Protects the node's disk. */
  instanceLogBytes: 5 * 1024 * 1024,
  /**
   * Timestamps in the index of one instance's output; above this, old timestamps become coarser.
   * Protects the node's disk.
   */
  logIndexEntries: 16_384,
  /** How long a node keeps the output of an instance that it has removed. Protects its disk. */
  removedOutputMs: 24 * 3_600_000,
  /**
   * Final lines of a removed instance's output that a node keeps. Protects the duration of a
   * removal.
   */
  removedOutputLines: 10_000,
  /**
   * Size of the output that is kept of one removed instance. Protects the node's memory, and the
   * output of other instances.
   */
  removedOutputBytes: 2 * 1024 * 1024,
  /** Most recently removed instances whose output a node keeps. Protects the node's disk. */
  removedOutputs: 1_000,
  /** Total size of the output of all removed instances. Protects the node's disk. */
  removedOutputsBytes: 32 * 1024 * 1024,
  /** The tail of an instance's output that may explain a failure. Protects the node's memory. */
  outputTailBytes: 64 * 1024,
} as const;

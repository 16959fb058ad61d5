/** The part of `limits` (limits.ts) about events, and about the output of instances. */
export const logLimits = {
  /** Events that an orchestrator keeps for `tendril events`. Protects its memory. */
  events: 2_000,
  /** A subject with more events displaces its own first. Protects the events of other subjects. */
  eventsPerSubject: 20,
  /** Events in the file of an orchestrator, until it is compacted. Protects its disk. */
  storedEvents: 4_000,
  /** One log file of an instance, which has two. Protects the node's disk. */
  instanceLogBytes: 5 * 1024 * 1024,
  /** Times in the index of one output; then old times get coarser. Protects the node's disk. */
  logIndexEntries: 16_384,
  /** How long a node keeps the output of an instance that it has removed. Protects its disk. */
  removedOutputMs: 24 * 3_600_000,
  /** The last lines of such an output that it keeps. Protects the time that a removal takes. */
  removedOutputLines: 10_000,
  /** The size of these lines. Protects the node's memory, and the outputs of other instances. */
  removedOutputBytes: 2 * 1024 * 1024,
  /** Removed instances whose output a node keeps, the last ones. Protects the node's disk. */
  removedOutputs: 1_000,
  /** The outputs of all removed instances together. Protects the node's disk. */
  removedOutputsBytes: 32 * 1024 * 1024,
  /** The end of an output that may explain a failure. Protects the node's memory. */
  outputTailBytes: 64 * 1024,
} as const;

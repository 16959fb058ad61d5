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
  /** Removed instances whose output a node keeps, the last ones. Protects the node's disk. */
  removedOutputs: 32,
  /** The end of an output that is kept then. Protects the node's disk and memory. */
  outputTailBytes: 64 * 1024,
} as const;

/** Limits on events, logs and the output of instances. They are part of `limits`. */
export const logLimits = {
  /** Events that an orchestrator keeps for `tendril events`. Protects its memory. */
  events: 2_000,
  /**
   * Events per subject, beyond which a subject's new events evict its own old ones first. Protects
   * the events of other subjects.
   */
  eventsPerSubject: 20,
  /**
   * Events that an orchestrator's event file may hold before it is compacted. Protects its disk.
   * @internal
   */
  storedEvents: 4_000,
  /**
   * Services and other subjects whose last traced request is remembered. Protects the size of
   * snapshots.
   */
  tracedSubjects: 1_000,
  /** Newest output of an instance that is kept, of at most twice as much. Protects the disk. */
  instanceLogBytes: 5 * 1024 * 1024,
  /**
   * Timestamps in the index of one instance's output; above this, old timestamps become coarser.
   * Protects the node's disk.
   */
  logIndexEntries: 16_384,
  /** How long a node keeps the output of an instance that it has removed. Protects its disk. */
  removedOutputMs: 24 * 3_600_000,
  /**
   * Lines that a node keeps from the end of a removed instance's output. Protects removals from
   * taking long.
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
  /**
   * Bytes at the end of an instance's output that are examined to explain a failure. Protects the
   * node's memory.
   */
  outputTailBytes: 64 * 1024,
  /** Lines in the result of a search in logs. Protects uplinks and the orchestrator's memory. */
  logSearchLines: 10_000,
  /** Characters of these lines as JSON. Protects `responseBodyBytes`. */
  logSearchLength: 4 * 1024 * 1024,
  /** Instances with discarded output that a search names. Protects the size of its result. */
  logSearchGaps: 100,
  /** Children that one search asks at once. Protects the orchestrator's memory and streams. */
  logSearchChildren: 32,
  /** Searches that a node runs at once, while the others wait. Protects its memory. */
  logSearchesOnNode: 4,
  /** How long a search waits for sites and nodes by default. Protects the user's time. */
  logSearchMs: 20_000,
  /** The longest wait that a user may choose. Protects requests that are forwarded to a leader. */
  logSearchMaxMs: 30_000,
  /** Characters of the pattern of a search. Protects the orchestrator, which compiles it. */
  logPatternLength: 256,
  /** Instructions of the compiled pattern. Protects the node's event loop. */
  logPatternSize: 300,
  /** Instructions of a pattern times the characters that it tests at once. Protects the same. */
  logPatternSteps: 400_000,
  /** A longer line of output may be split into several. Protects the memory of its readers. */
  logLineBytes: 64 * 1024,
  /** Lines of its own log that a node keeps in memory for `logs --node`. Protects its memory. */
  ownLogLinesInMemory: 1_000,
  /** Characters of one such line. Protects the node's memory. */
  ownLogLineLength: 1_000,
  /** Lines that `logs --node` reads from the systemd journal. Protects the node's uplink. */
  ownLogLinesFromJournal: 10_000,
} as const;

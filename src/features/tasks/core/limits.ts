/** Limits of tasks (ADR 0046). */
export const taskLimits = {
  /** Tasks of one orchestrator. Protects its memory and its snapshots. */
  tasks: 1_000,
  /** Queues of one orchestrator. Protects its memory and its snapshots. */
  queues: 100,
  /** Tasks that one task can wait for. Bounds the time spent on cycle detection. */
  taskTriggers: 32,
  /** Runs of tasks that have not ended. Protects the memory of an orchestrator. */
  taskRuns: 100_000,
  /**
   * The most recent finished runs whose results are kept. Bounds the size of an orchestrator's
   * snapshots.
   */
  taskResults: 10_000,
  /**
   * Size of the results of those finished runs that take more than their share of it, as JSON. The
   * oldest such runs are removed first. Bounds the size of an orchestrator's snapshots.
   */
  largeResultsBytes: 64 * 1024 * 1024,
  /**
   * Size of the distinct specs of one namespace's runs, with their configs, parameters and parts.
   * The oldest finished runs are removed first. Protects the children, which may get all of them.
   */
  namespaceRunsBytes: 32 * 1024 * 1024,
  /** Size of the runs of all namespaces. Protects the orchestrator's memory and snapshots. */
  runsBytes: 96 * 1024 * 1024,
  /** Parts of one run. Protects the size of its results. */
  taskParts: 10_000,
  /** Runs in one request. Protects the log, and other requests, which wait for it. */
  taskSubmissions: 1_000,
  /** How many times a failed task may be retried. Protects nodes from a typo. */
  taskRetries: 100,
  /** Exit codes that count as the success of one task. Protects the size of a lease. */
  taskExitCodes: 32,
  /** Attempts leased by one message or one log entry. Bounds the size of both. @internal */
  taskLeases: 1_000,
  /**
   * Comparisons of one namespace's waiting parts with children, after which a round leaves the
   * remaining parts to the next one. Protects the leader's event loop. @internal
   */
  taskComparisons: 20_000,
  /**
   * Tasks that one log entry starts by schedule, and tasks that it starts after other tasks. The
   * rest start with the next entries. Protects the event loop of each replica. @internal
   */
  taskStarts: 25,
  /** Children that may refuse one part before it fails. Protects the size of snapshots. */
  taskRefusals: 100,
  /**
   * Size of the results in one message or log entry, both of which have their own size limit. The
   * remaining results go into the next one. @internal
   */
  taskResultsLength: 512 * 1024,
  /** Size of a cluster's report with the results of its nodes. Protects messages and the log. */
  taskReportBytes: 2 * 1024 * 1024,
  /** The most recent finished tasks whose full output a node keeps. Protects the node's disk. */
  taskOutputs: 64,
} as const;

/** Limits of tasks (ADR 0029). */
export const taskLimits = {
  /** Tasks of one orchestrator. Protects its memory and its snapshots. */
  tasks: 1_000,
  /** Queues of one orchestrator. Protects its memory and its snapshots. */
  queues: 100,
  /** Tasks that one task can wait for. Protects the time in which circles are found. */
  taskTriggers: 32,
  /** Runs of tasks that have not ended. Protects the memory of an orchestrator. */
  taskRuns: 100_000,
  /** Runs that have ended and whose results are kept, the last ones. Protects its snapshots. */
  taskResults: 10_000,
  /** Parts of one run. Protects the size of its results. */
  taskParts: 10_000,
  /** Runs in one request. Protects the log, and other requests, which wait for it. */
  taskSubmissions: 1_000,
  /** How often a failed task is started again. Protects nodes from a typing error. */
  taskRetries: 100,
  /** Attempts that one message or one entry of the log leases. Protects both. */
  taskLeases: 1_000,
  /** Characters of the end of its output that a result contains. Protects the log. */
  taskOutputLength: 1_024,
  /**
   * Characters of the results in one message or one entry of the log. Others follow in the next
   * one. Protects both, which have a limit of their own.
   */
  taskResultsLength: 512 * 1024,
  /** Ended tasks whose whole output a node keeps, the last ones. Protects its disk. */
  taskOutputs: 64,
  /** How long a process waits for the next task of its WebAssembly module. Protects memory. */
  wasmIdleMs: 5_000,
  /** Such waiting processes on one node. Protects its memory, of which they have reserved none. */
  wasmIdleProcesses: 8,
} as const;

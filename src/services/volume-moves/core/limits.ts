/** The limits of volume moves. */
export const moveLimits = {
  /** Moves that are queued, running or not cleaned up. Protects the size of snapshots. */
  openMoves: 256,
  /** Finished moves whose outcome is kept. Protects the size of snapshots. */
  finishedMoves: 64,
  /** Services, volumes or host folders in one move. Protects the headers of its streams. */
  names: 128,
  /** How long the target may take to stage the instances. Protects its reserved capacity. */
  stagingMs: 3_600_000,
  /** Interruptions of the copy, at least 5 s apart. Protects the target's reserved capacity. */
  interruptions: 120,
  /** How long the source keeps services stopped for a silent coordinator. Protects uptime. */
  silenceMs: 20_000,
  /** How long the services stay stopped for a last pass that sends nothing. Protects uptime. */
  stalledMs: 300_000,
  /** How long the source keeps its copy for services that are not ready. Protects its disk. */
  startMs: 600_000,
  /** How long a target keeps a partial copy without further steps. Protects its disk. */
  idleDraftMs: 3_600_000,
  /** The size of a node's response to a step. Protects the coordinator's memory. @internal */
  responseBytes: 16_384,
} as const;

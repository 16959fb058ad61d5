/** The work has not started, because an update is waiting. Try again in a few seconds. */
export class UpdateWaitingError extends Error {}

/** Create one for the whole program. Without a socket, as in development, nothing is locked. */
export class UpdateLock {
  /** The defaults are `TENDRIL_SOCKET` and one minute. */
  constructor(options?: { socketPath?: string; ttlMs?: number });
  /**
   * Takes the lock, and renews it until `work` has finished. Calls may overlap. Rejects without
   * calling `work` only if an update is waiting. After any other failure, or five seconds without a
   * response, it emits a process warning, calls `work`, and keeps trying to take the lock.
   */
  run<Result>(reason: string, work: () => Result | Promise<Result>): Promise<Result>;
}

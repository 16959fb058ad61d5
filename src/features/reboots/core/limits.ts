/** The limits of `node reboot`. */
export const rebootLimits = {
  /**
   * Time for which a node announces a reboot without hearing from the command. Protects the node
   * from an interrupted command.
   */
  rebootLeaseMs: 30_000,
  /**
   * The total `stopGrace` that a reboot waits for. Protects the stopped services from one that
   * ignores its stop signal.
   */
  rebootGraceMs: 300_000,
  /**
   * Time that a node waits for its instances to stop before a reboot, beyond their `stopGrace`.
   * Protects the reboot from a hung runtime.
   */
  rebootStopMarginMs: 30_000,
  /**
   * Time after the reboot command at which a node that is still up starts its instances again.
   * Protects a site from a reboot that never happens.
   */
  rebootShutdownMs: 120_000,
} as const;

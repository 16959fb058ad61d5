/** The limits of `node reboot`. */
export const rebootLimits = {
  /**
   * Time for which a node announces a reboot without hearing from the command. Protects the node
   * from an interrupted command.
   */
  rebootLeaseMs: 30_000,
  /**
   * Time after the reboot command at which a node that is still up starts its instances again.
   * Protects a site from a reboot that never happens.
   */
  rebootShutdownMs: 120_000,
} as const;

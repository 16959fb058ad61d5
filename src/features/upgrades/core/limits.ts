/** Limits of upgrades (ADR 0045). */
export const upgradeLimits = {
  /**
   * The maximum number of nodes that are upgraded concurrently. Protects orchestrators from too
   * many open streams.
   */
  parallelUpgrades: 20,
  /**
   * The time limit for upgrading one node, including the download. Protects the upgrade from a node
   * that stalls.
   */
  nodeUpgradeMs: 30 * 60_000,
  /** Rotations that an upgrade key remembers for offline nodes. Protects the size of orders. */
  upgradeKeyRotations: 32,
} as const;

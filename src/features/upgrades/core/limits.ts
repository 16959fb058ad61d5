/** Limits of upgrades (ADR 0035). */
export const upgradeLimits = {
  /** Nodes that one upgrade works on at the same time. Protects the streams of orchestrators. */
  parallelUpgrades: 20,
  /** Time for the upgrade of one node, with its download. Protects it from a node that stalls. */
  nodeUpgradeMs: 30 * 60_000,
} as const;

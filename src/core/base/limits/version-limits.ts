/**
 * The limits of installing and starting a version of tendril. They are a part of limits.ts, and the
 * launcher loads them without the rest.
 */
export const versionLimits = {
  /**
   * The size of a tendril package without its Node, both packed and unpacked. Protects the memory
   * of a node that unpacks it.
   */
  packageBytes: 64 * 1024 * 1024,
  /** The size of a package with its Node, both packed and unpacked. Protects the disk of a node. */
  fullPackageBytes: 512 * 1024 * 1024,
  /**
   * How long a new version of tendril has to report back. Protects a node from a version that
   * hangs.
   */
  upgradeTrialMs: 120_000,
} as const;

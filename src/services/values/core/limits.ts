export const valueLimits = {
  /** ValueSets of one orchestrator. Protects its CPU: each is matched against every site. */
  valueSets: 200,
  /** Characters in `sites` of all Secrets of a namespace. Protects the CPU, like `valueSets`. */
  secretSelectorsLength: 16 * 1024,
  /**
   * Values, labels and secrets that one service or task may take from its site. Protects the memory
   * of the root, which stores each of them for each Site.
   */
  inputs: 100,
  /**
   * Characters in the values and sealed secrets that one spec carries for the sites of a region.
   * Protects `limits.uplinkMessageBytes`.
   */
  regionLength: 1024 * 1024,
  /**
   * Size of the spec for a region as JSON, with the rows of its sites. Protects
   * `limits.uplinkMessageBytes`.
   */
  regionSpecBytes: 3.5 * 1024 * 1024,
  /** Sites that a warning names. Protects its readers. */
  namedSites: 3,
} as const;

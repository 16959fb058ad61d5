export const composeLimits = {
  /**
   * Values in all files of a project, after aliases, `extends` and port ranges are expanded.
   * Protects the memory and the CPU of the converter from a YAML bomb.
   */
  composeValues: 200_000,
  /**
   * Values in a per-site project, and YAML tokens in its files. Protects the CPU of the
   * orchestrator, which converts such a project for each site.
   */
  composePerSiteValues: 40_000,
  /** Memory of the process that converts per-site projects. Protects the orchestrator's machine. */
  composeMemoryBytes: 1024 * 1024 * 1024,
  /** How long the conversion for one site may take. Protects the projects that wait behind it. */
  composeTimeoutMs: 30_000,
  /** The result for one site, and all projects of one request, as JSON. Protects memory. */
  composeResultBytes: 16 * 1024 * 1024,
  /** The patches, errors and variables of all sites during a conversion. Protects memory. */
  composeSiteResultsBytes: 64 * 1024 * 1024,
  /**
   * The results that are kept for the next `apply` of all projects together. Protects memory.
   * @internal
   */
  composeRecentResultsBytes: 8 * 1024 * 1024,
  /** Characters of the files, and of their values after variable substitution. Protects memory. */
  composeCharacters: 8 * 1024 * 1024,
  /**
   * What a conversion may read and write, as a multiple of the limits on values and characters.
   * Protects memory and the CPU from a declaration that many services use.
   */
  composeWorkFactor: 6,
  /** Characters in a key, which each message about a field below it repeats. Protects memory. */
  composeKeyLength: 1_024,
  /** Levels of nesting in a Compose file, and steps in a chain of `extends`. Protects the stack. */
  composeDepth: 40,
  /** How often one project may load a Compose file. Protects the CPU from nested includes. */
  composeFiles: 200,
  /** Links in one path of a project, as in Linux. Protects the CPU from a loop of links. */
  composeLinks: 40,
  /**
   * The largest mounted file that is stored in the service's spec. Protects the log. A larger file
   * becomes an artifact.
   */
  composeInlineBytes: 32 * 1024,
  /** Characters of the error that is stored for one site. Protects the size of a log entry. */
  composeProblemLength: 300,
} as const;

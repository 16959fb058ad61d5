/** The limits of `exec`, `cp`, `port-forward` and `top`. */
export const debugLimits = {
  /**
   * Nodes that an orchestrator queries concurrently for `top`. Protects its other streams.
   * @internal
   */
  topNodesAtOnce: 64,
  /** Sites at which one `exec` runs at once, by default. Protects the orchestrator's memory. */
  execSitesAtOnce: 100,
  /** The highest `--parallel` of `exec`. Protects the orchestrator's memory. */
  execSitesAtOnceMax: 1_000,
} as const;

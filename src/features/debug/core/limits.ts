/** The limits of `exec`, `cp`, `port-forward` and `top`. */
export const debugLimits = {
  /** Nodes that an orchestrator queries concurrently for `top`. Protects its other streams. */
  topNodesAtOnce: 64,
} as const;

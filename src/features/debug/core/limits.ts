/** The limits of `exec`, `cp`, `port-forward` and `top`. */
export const debugLimits = {
  /** One message of `exec`, `cp` or `port-forward`. Protects the memory of each level. */
  debugFrameBytes: 256 * 1024,
  /**
   * Time between the heartbeats of an `exec`, `cp` or `port-forward` session. Protects the session
   * from NAT routers that drop idle connections.
   */
  debugHeartbeatMs: 10_000,
  /**
   * Time for which a debug session may go without a heartbeat. Protects a node from commands whose
   * client has vanished.
   */
  debugSilenceMs: 30_000,
  /** Nodes that an orchestrator queries concurrently for `top`. Protects its other streams. */
  topNodesAtOnce: 64,
} as const;

export const alertLimits = {
  /**
   * Alerts of one orchestrator. Protects the CPU of the leader, which checks each alert against all
   * nodes.
   */
  alerts: 100,
  /** The longest window over which an alert takes the mean. Protects the CPU of the leader. */
  alertWindowMs: 86_400_000,
  /** Nodes for which one alert fires at the same time. Protects the size of snapshots. */
  firingNodes: 1_000,
  /**
   * Changes of one alert that wait for its webhook. Protects the size of snapshots. If there are
   * more, the oldest is dropped.
   */
  waitingChanges: 1_000,
  /**
   * Changes in one message to a webhook; the rest follow in later messages. Protects the receiver.
   */
  webhookChanges: 100,
  /** Default alerts that fire at the same time. Protects the size of snapshots. */
  problems: 4_000,
  /** Sites that one default alert names. Protects the size of snapshots. */
  problemSources: 1_000,
  /** Sites that a change names while it waits for a webhook. Protects the size of snapshots. */
  waitingSites: 50,
  /** Default alerts that one log entry raises or resolves. Protects other requests. */
  problemSteps: 200,
  /** Time for a webhook to respond. Protects the leader from servers that hang. */
  webhookTimeoutMs: 10_000,
} as const;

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
  /** Size of a message to a chat service. Protects against Teams' limit of 28 KB. */
  chatMessageBytes: 28_000,
  /** Size of the card in a message to Teams. Protects against the same limit, even in UTF-16. */
  teamsCardBytes: 12_000,
  /** Size of the text for Discord. Protects against its limit of 2,000 characters. */
  discordMessageBytes: 2_000,
  /** Size of the text for Google Chat. Protects readers, and is well within its 32,000 bytes. */
  googleChatMessageBytes: 4_000,
  /**
   * Default alerts that fire at the same time. Protects the size of snapshots. Those that sites
   * report may take half, and one site or region only a part of that.
   */
  problems: 4_000,
  /**
   * Recent alerts about its own nodes and resources that are tracked for one site or region,
   * counted once for each site. Protects the memory of the leader.
   */
  childSightings: 20_000,
  /** Sites that one default alert names. Protects the size of snapshots. */
  problemSources: 1_000,
  /**
   * Size of the paths of the sites that all default alerts name. Protects the size of snapshots.
   * One site or region may take about half of what the others have left.
   */
  problemSourceBytes: 2 * 1024 * 1024,
  /** Sites that a change names while it waits for a webhook. Protects the size of snapshots. */
  waitingSites: 50,
  /** Default alerts that one log entry raises or resolves. Protects other requests. @internal */
  problemSteps: 200,
  /** Size of the changes to alerts in one log entry. Protects other requests. @internal */
  alertEntryBytes: 512 * 1024,
  /** Time for a webhook to respond. Protects the leader from servers that hang. */
  webhookTimeoutMs: 10_000,
} as const;

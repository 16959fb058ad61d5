/** Limits of namespaces, configs and secrets: a part of limits.ts. */
export const configLimits = {
  /** Namespaces of one orchestrator. Protects its memory and its snapshots. */
  namespaces: 1_000,
  /** Namespaces with which one service, artifact or object is shared. Protects the log. */
  sharedWith: 64,
  /** Configs of one orchestrator. Protects its memory and its snapshots. */
  configs: 1_000,
  /** Values of one config. Protects the log and the messages to nodes. */
  configValues: 256,
  /** A whole config. Protects the messages to nodes, which carry it for each instance. */
  configBytes: 256 * 1024,
  /** Secrets of one orchestrator. Protects its memory and its snapshots. */
  secrets: 1_000,
  /** Values of one secret. Protects the log. */
  secretValues: 256,
  /** A whole secret. Protects the memory of nodes, which keep its files there. */
  secretBytes: 64 * 1024,
  /**
   * Configs and secrets of one orchestrator that nodes get as files. Protects its CPU time: each
   * child is compared with all of them.
   */
  nodeConfigs: 100,
  /** Nodes that are listed by name as lacking such a config. Protects the size of reports. */
  lackingNodes: 10,
} as const;

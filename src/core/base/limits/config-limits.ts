/** Limits on namespaces, configs and secrets. They are part of `limits`. */
export const configLimits = {
  /** Namespaces of one orchestrator. Protects its memory and its snapshots. */
  namespaces: 1_000,
  /** Namespaces with which one service, artifact or object is shared. Protects the log. */
  sharedWith: 64,
  /** Configs of one orchestrator. Protects its memory and its snapshots. */
  configs: 1_000,
  /** Number of values in one config. Protects the log and the messages to nodes. */
  configValues: 256,
  /** Total size of one config. Protects nodes, which store a copy for each instance. */
  configBytes: 256 * 1024,
  /** Size of a spec with its configs and secrets, as JSON. Protects the limit of a message. */
  completeSpecBytes: 2 * 1024 * 1024,
  /**
   * Size of the complete specs of one namespace's instances at one site, region or node. Protects
   * the disk and the memory of that child, which has a copy of the spec for each instance.
   */
  childAssignmentBytes: 16 * 1024 * 1024,
  /**
   * Instances of one namespace on one node, apart from the successors in an update. Protects the
   * node from instances that reserve nothing, because it examines all of them in every step.
   */
  nodeInstances: 1_000,
  /**
   * Size of one namespace's resources and of all versions of its services, with their configs.
   * Protects the other namespaces' share of `storedBytes`. Additions stop at 75 % of each limit.
   */
  namespaceStoredBytes: 96 * 1024 * 1024,
  /** Stored specs of all namespaces together. Protects the orchestrator's memory and snapshots. */
  storedBytes: 256 * 1024 * 1024,
  /** Size that a site's values add to a spec, as JSON. Protects the limit of a message. */
  specValuesBytes: 512 * 1024,
  /** Expressions like templates in a spec and its configs. Protects the CPU. */
  specTemplates: 4_096,
  /**
   * Secrets of one orchestrator, with those for single sites. Protects its memory and snapshots.
   */
  secrets: 5_000,
  /** Number of values in one secret. Protects the log. */
  secretValues: 256,
  /** Total size of one secret. Protects the memory of nodes, which keep a secret's files in RAM. */
  secretBytes: 64 * 1024,
  /** Different encrypted values that are decrypted at once. Protects the leader's event loop. */
  encryptedValues: 256,
  /**
   * Configs and secrets that one orchestrator distributes to nodes as files. Protects its CPU time,
   * because every child is matched against all of them.
   */
  nodeConfigs: 100,
  /**
   * Nodes that a report lists by name as missing a distributed config or secret. Protects the size
   * of reports.
   */
  lackingNodes: 10,
} as const;

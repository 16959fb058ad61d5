/** Limits on namespaces, configs, secrets and custom kinds. They are part of `limits`. */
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
  /** Custom kinds of one orchestrator. Protects its memory and its snapshots. */
  customKinds: 100,
  /** Resources of all custom kinds together. Protects the memory and the snapshots. */
  customResources: 5_000,
  /** Size of a custom kind's schema, as JSON. Protects the CPU of the leader. */
  customSchemaBytes: 32 * 1024,
  /** Subschemas in one schema. Protects the leader, which reads them for each resource. */
  customSubschemas: 2_000,
  /** Size of a custom resource's spec, as JSON. Protects the log. */
  customSpecBytes: 32 * 1024,
  /** Size of a custom resource's status, as JSON. Protects the log from a busy controller. */
  customStatusBytes: 4 * 1024,
  /** Levels of objects and lists in such a schema, spec or status. Protects the stack. */
  customDepth: 24,
  /** Length of one pattern in a schema. Protects the leader, which compiles it. */
  customPatternLength: 200,
  /** Characters and compiled instructions of all patterns in a schema. Protects the leader. */
  customPatternSize: 4_000,
  /** Steps to check one spec against its schema. Protects the leader's event loop. */
  customCheckSteps: 1_000_000,
} as const;

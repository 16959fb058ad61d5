/** The limits that keep the load of a parent independent of the nodes below its children. */
export const treeLimits = {
  /**
   * Number of nodes up to which a cluster reports each change immediately. Protects its parent: a
   * larger cluster batches the changes to its summary, and the progress of services that run on
   * every node. @internal
   */
  smallClusterNodes: 16,
  /**
   * Time for which a cluster above `smallClusterNodes` batches its changes. Protects its parent and
   * its link. @internal
   */
  largeClusterReportMs: 1_000,
  /**
   * Groups of similar nodes in a summary. Protects the size of reports to the parent. If there are
   * more, similar groups are merged.
   */
  summaryGroups: 64,
  /**
   * Different amounts of free capacity in one group of a summary. Protects the size of reports to
   * the parent. If there are more, amounts are rounded down.
   */
  summaryPoints: 64,
  /** Names of nodes in a summary. Protects the size of reports to the parent. */
  summaryNodes: 512,
  /** The conditions of nodes that one summary lists. Keeps a cluster's summary small. */
  summaryConditions: 16,
  /**
   * The services that a group of nodes lists as exempt from a guard. Keeps summaries small. With
   * more, every service is tried, and the node decides.
   */
  summaryExemptions: 64,
  /** The length of a condition's description. Keeps summaries and events small. */
  conditionLength: 120,
  /**
   * Different amounts of free capacity in all groups of a summary together. Protects the size of
   * reports to the parent. If there are more, amounts are rounded down.
   */
  summaryPointsInAll: 1_024,
  /**
   * Work spent on merging summaries in one step, measured in points of their free-capacity
   * histograms. Protects other requests, which wait meanwhile. A single node's summary costs about
   * 12. @internal
   */
  summaryWorkPerStep: 2_048,
  /**
   * Size of the instances in one report, or in one part of a hello. Protects the parent's other
   * children, which wait while it reads the message. About 500 instances fit. @internal
   */
  reportPartBytes: 128 * 1024,
  /** Revoked keys and tokens that are remembered. Protects the links to sites, which get them. */
  revocations: 256,
  /** Keys of former members with which no machine may join. Protects the size of snapshots. */
  endedKeys: 10_000,
  /**
   * Time between two parts of a hello. Protects the memory of the parent, which buffers the parts.
   */
  helloPartTimeoutMs: 30_000,
} as const;

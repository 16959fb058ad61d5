export const siteLimits = {
  /** Declared Sites of one orchestrator. Protects the size of snapshots. */
  declaredSites: 10_000,
  /** Values of one Site. Protects the size of snapshots. */
  values: 64,
  /** Characters in all keys and values of one Site together. Protects the size of snapshots. */
  valuesLength: 4_096,
  /**
   * Nodes, and also services, that the overview of a site lists. Protects the site's link and the
   * memory of the orchestrators above. If there are more, the healthy ones are only counted.
   */
  listedItems: 100,
  /** Failed tasks in the overview of a site. Protects the same as `listedItems`. */
  listedTasks: 10,
  /** Alerts in the overview of a site. Protects the same as `listedItems`. Newer ones wait. */
  listedAlerts: 50,
  /** The latest revoked or removed sites in a region's overview. Protects as `listedItems` does. */
  listedEndedSites: 100,
  /** Characters of a reason in an overview. Protects the same as `listedItems`. */
  reasonLength: 200,
  /**
   * Size of the overviews in one message; the rest follow in later reports. Protects the parent's
   * other children, and keeps the message within `limits.uplinkMessageValues`. @internal
   */
  reportBytes: 24 * 1024,
  /** Sites in one message. Protects the same as `reportBytes`. @internal */
  reportedSites: 100,
  /**
   * Size of the overviews that one child may report for the sites below it. Protects memory and the
   * log from a child that invents sites. About 1,500 sites with 20 services each fit.
   */
  bytesBelowChild: 4 * 1024 * 1024,
  /** Like `bytesBelowChild`, for all children together. */
  bytesBelowChildren: 24 * 1024 * 1024,
  /**
   * Service entries that are remembered so that sites can share them. Protects memory. @internal
   */
  sharedServices: 1_000,
  /**
   * Size of the statuses in one log entry. Protects other requests, which wait meanwhile. @internal
   */
  entryBytes: 256 * 1024,
  /** Time for which a change must last before it is stored. Protects the disk. @internal */
  storeAfterMs: 3_000,
  /**
   * Times that the status of one site is stored in quick succession. Protects the disk. @internal
   */
  storesAtOnce: 10,
  /** Time between further stores. Protects the disk from a link that keeps flapping. @internal */
  storeEachMs: 2 * 60_000,
  /** Names of the secrets that one site was sent. Protects the size of snapshots. */
  sentSecrets: 10_000,
  /**
   * Names of one namespace's secrets that are recorded as sent, divided equally among the children.
   * Protects the size of snapshots.
   */
  namespaceSentSecrets: 500_000,
} as const;

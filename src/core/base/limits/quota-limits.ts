/** Limits of the audit trail and of quotas (ADR 0021). They are part of `limits`. */
export const quotaLimits = {
  /**
   * Total characters of all audit records. Protects the memory and the snapshots of an
   * orchestrator. At the limit, the user with the most audit data loses their oldest records.
   */
  auditLength: 8 * 1024 * 1024,
  /**
   * The part of that which one user's runs and objects may take. Protects the snapshots of an
   * orchestrator that programs keep busy.
   */
  frequentAuditLength: 2 * 1024 * 1024,
  /**
   * Audit records that wait for the log on one replica. Protects its disk. At the limit, the user
   * with the most loses their oldest one to the node's log.
   */
  pendingAuditRecords: 2_000,
  /** The actions that a site lists in one response. Protects the size of the response's headers. */
  forwardedActionsBytes: 8 * 1024,
  /**
   * Separate hash chains in the audit trail, normally one per user. Protects the size of snapshots.
   * Users beyond the limit share one chain.
   */
  auditChains: 1_000,
  /**
   * Changed fields that an audit record lists; the rest are only counted. Protects other records
   * from being evicted.
   */
  auditFields: 24,
  /** Length of a name or a value in an audit record. Protects other records from being evicted. */
  auditTextLength: 160,
  /** Audit records in one response. Protects the memory of the API. */
  auditPage: 10_000,
  /**
   * Queued parts of task runs in a namespace with a quota. Protects the queue for other namespaces.
   */
  quotaWaitingParts: 20_000,
} as const;

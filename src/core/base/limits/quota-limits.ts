/** Limits of the audit trail and of quotas (ADR 0043). They are part of `limits`. */
export const quotaLimits = {
  /**
   * Characters of all audit records together. Protects the memory and the snapshots of an
   * orchestrator. The user with the most loses the oldest.
   */
  auditLength: 2 * 1024 * 1024,
  /** Chains of audit records. Protects snapshots. Further users share one chain. */
  auditChains: 1_000,
  /** Changed fields that an audit record lists. Protects other records. The rest is counted. */
  auditFields: 24,
  /** Characters of a name or a value in an audit record. Protects other records. */
  auditTextLength: 160,
  /** Audit records in one answer. Protects the memory of the API. */
  auditPage: 10_000,
  /** Parts of runs that wait in a namespace with a quota. Protects the queue of the others. */
  quotaWaitingParts: 20_000,
} as const;

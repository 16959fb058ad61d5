/** The limits of automatic certificates. */
export const certificateLimits = {
  /** Hosts for which an orchestrator orders certificates. Protects the size of snapshots. */
  certificateHosts: 1_000,
  /**
   * Hosts above the limits that are still listed and raise an alert. Protects snapshots. For the
   * others, only their service shows the reason.
   */
  waitingHosts: 1_000,
  /** Like `waitingHosts`, for one namespace. Protects the other namespaces. */
  namespaceWaitingHosts: 100,
  /** Size of the changes to hosts in one log entry. Protects other requests. @internal */
  hostEntryBytes: 256 * 1024,
  /** Replaced certificates that are kept so that they can be revoked. Protects snapshots. */
  retiredCertificates: 3_000,
  /** Certificates that are ordered at once; a namespace gets half. Protects the CA. */
  certificateOrders: 4,
  /** Orders that a namespace can place without a pause. Protects the CA's rate limits. */
  certificateOrderBurst: 100,
  /** The pause between the orders of a namespace that has used up `certificateOrderBurst`. */
  certificateOrderGapMs: 120_000,
  /** How long one order of a certificate may take. Protects the other hosts. */
  certificateOrderMs: 300_000,
  /** How long a CA may take to respond to one request. Protects the other hosts. */
  acmeRequestMs: 30_000,
  /** One response of a CA. Protects the leader's memory. */
  acmeResponseBytes: 256 * 1024,
  /** The longest `Retry-After` of a CA that is honoured. Protects against a wrong header. */
  acmeRetryAfterMs: 7 * 86_400_000,
} as const;

/** Limits that apply when the log is stored in an external etcd. They are part of `limits`. */
export const etcdLimits = {
  /**
   * Members of an etcd cluster that a replica tries in turn. Protects the time until it finds a
   * member that works. etcd recommends at most seven members.
   */
  etcdEndpoints: 9,
  /**
   * Time for a response from etcd. Protects the leader's lease: a leader can try three members
   * before it expires.
   */
  etcdRequestTimeoutMs: 3_000,
  /**
   * Lifetime of a leader's lease in etcd. Protects the orchestrator from a failed leader, which
   * another replica replaces after this time. The leader renews the lease three times per lifetime.
   */
  etcdLeaseSeconds: 10,
  /**
   * Time that an orchestrator waits for etcd when it starts. Protects the start after a power cut,
   * when both machines boot together.
   */
  etcdOpenMs: 30_000,
  /**
   * Initial back-off between attempts to reach etcd. Protects etcd from a flood of requests.
   * @internal
   */
  etcdRetryMinMs: 50,
  /**
   * Longest back-off between attempts to reach etcd. Protects the requests that wait for etcd.
   * @internal
   */
  etcdRetryMaxMs: 2_000,
  /**
   * Size of one value in etcd. Protects memory, because a whole page of values is read at once.
   * @internal
   */
  etcdRecordBytes: 256 * 1024,
  /**
   * Size of the log entries that stay in etcd after a snapshot has covered them. Protects etcd's
   * limited storage. @internal
   */
  etcdTailBytes: 8 * 1024 * 1024,
  /**
   * Size of one write to etcd. Protects the write from being refused: by default etcd accepts 1.5
   * MiB. @internal
   */
  etcdTransactionBytes: 1024 * 1024,
  /**
   * Values in one read from etcd. Protects `responseBodyBytes`: values of the largest size take 8
   * MiB, or 11 MiB as text. @internal
   */
  etcdPageRecords: 32,
} as const;

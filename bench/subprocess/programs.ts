/** The programs that benchmarks run in subprocesses. The code of each is loaded when it runs. */
export const programs: Readonly<Record<string, () => Promise<() => void>>> = {
  'delay-proxy': async () => (await import('../links/delay-proxy.ts')).runDelayProxy,
  'store-replica': async () => (await import('../group/store-replica.ts')).runStoreReplica,
  'core-replica': async () => (await import('../group/core-replica.ts')).runCoreReplica,
  'log-replica': async () => (await import('../group/core-replica.ts')).runLogReplica,
  'sync-load': async () => (await import('../load/sync-load.ts')).runSyncLoad,
  'put-probe': async () => (await import('../load/put-probe.ts')).runPutProbe,
  'linked-sites': async () => (await import('../load/linked-sites.ts')).runLinkedSites,
  'gossip-member': async () => (await import('../gossip/member.ts')).runGossipMember,
  user: async () => (await import('../users/user.ts')).runUser,
};

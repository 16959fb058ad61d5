/**
 * The limits of services that follow their users, and of DNS, through which users find them. They
 * are a part of limits.ts.
 */
export const userLimits = {
  /**
   * Cells in a capacity grid, the 8 by 8 map of where a service's instances run. Protects the size
   * of reports and of desired state. @internal
   */
  gridCells: 64,
  /**
   * Capacity grids in one message to a cluster. Protects `uplinkMessageBytes`, because a grid takes
   * up to 16 KiB. The remaining grids follow in the next message. @internal
   */
  siblingGrids: 64,
  /**
   * Networks whose users an instance reports. Protects the size of reports. The networks with the
   * most users come first, and the others follow once those are served well.
   */
  reportedNetworks: 64,
  /** TCP ports on one node whose users are measured. Protects the memory of the kernel. */
  watchedPorts: 256,
  /**
   * Connections of an instance that change between two measurements. Protects the memory of the
   * node. If there are more, some round trips are not counted.
   */
  changedConnections: 4_096,
  /**
   * User addresses for which a node keeps round-trip times, per instance. Protects the node's
   * memory. Further users are not measured until others have left.
   */
  measuredUsers: 4_096,
  /**
   * Most recent round-trip times that a node keeps for one user. Protects the node's memory.
   * @internal
   */
  windowValues: 64,
  /**
   * Networks of one service whose users were moved to another instance. Protects the size of
   * snapshots. The oldest move is forgotten, and DNS answers with the nearest instance again.
   */
  userMoves: 4_096,
  /**
   * Moved networks that are sent to one instance. Protects the size of messages and reports. The
   * most recent moves are sent, and older ones apply only in DNS.
   */
  handoverNetworks: 256,
  /**
   * Connections of one instance that `handover: close` watches at a time. Protects the node's CPU.
   * Further connections follow when these have closed. @internal
   */
  closedConnections: 128,
  /**
   * File descriptors of one instance that `handover: close` searches for sockets. Protects the
   * node, which is blocked meanwhile. Connections beyond them stay open.
   */
  scannedDescriptors: 16_384,
  /**
   * Size of the file that maps users to positions. Protects the memory of the orchestrator, which
   * holds the whole file.
   */
  userPositionBytes: 256 * 1024 * 1024,
  /**
   * Size of the file that maps users to positions, if it is in CSV format. Protects the
   * orchestrator, which is blocked while it reads the file.
   */
  userPositionTextBytes: 10 * 1024 * 1024,
  /**
   * Lines of the CSV file with the positions of users. Protects the orchestrator, which is blocked
   * while it reads the file.
   */
  userPositionLines: 100_000,
  /**
   * Size of a DNS query. Protects the CPU of the DNS server, which decodes every record. Most
   * queries take less than 100 bytes.
   */
  dnsQueryBytes: 1_024,
  /**
   * Size of a DNS response over UDP. Protects against fragmentation, which makes resolvers lose
   * responses. A longer response is sent over TCP.
   */
  dnsDatagramBytes: 1_232,
  /**
   * Burst of DNS queries from one network (/24 or /56) that are answered. Protects the orchestrator
   * from floods, and third parties from responses to spoofed queries. Above the limit, a resolver
   * has to use TCP, where each address has the same limit.
   */
  dnsQueriesPerNetwork: 200,
  /**
   * Refill interval of a network's DNS rate limit: one more query is allowed per interval. Protects
   * the orchestrator from floods, and third parties from responses to spoofed queries.
   */
  dnsQueryPerNetworkMs: 10,
  /** Networks whose DNS query rate is tracked. Protects the memory of the DNS server. */
  dnsNetworks: 4_096,
  /**
   * Burst of DNS queries from all networks that are answered, counted separately for UDP and TCP.
   * Protects the orchestrator.
   */
  dnsQueries: 2_000,
  /**
   * Refill interval of the overall DNS rate limit: one more query is allowed per interval. Protects
   * the orchestrator from floods.
   */
  dnsQueryMs: 1,
  /** DNS queries that wait for an instance or for the leader. Protects memory. */
  dnsWaiting: 1_000,
  /**
   * Waiting DNS queries for one service. Protects the queries for other services. Above the limit,
   * the response lists the last known instances, or is `SERVFAIL` if there are none.
   */
  dnsWaitingPerService: 100,
  /** Open TCP connections of the DNS server. Protects its memory. */
  dnsConnections: 256,
  /**
   * TCP connections from one address to the DNS server. Protects the connections of other
   * addresses.
   */
  dnsConnectionsPerAddress: 32,
  /**
   * Lifetime of a TCP connection to the DNS server. Protects other clients from those that never
   * close their connections.
   */
  dnsConnectionMs: 10_000,
  /**
   * Burst of stopped services that DNS queries can start on demand in one orchestrator. Protects
   * its machines, because any unauthenticated client can send queries.
   */
  dnsStarts: 10,
  /**
   * Time until DNS queries can start one more stopped service, once the burst is used up. Protects
   * the orchestrator's machines.
   */
  dnsStartMs: 6_000,
} as const;

/**
 * The limits of services that follow their users, and of DNS, through which users find them. They
 * are a part of limits.ts.
 */
export const userLimits = {
  /** Cells of a capacity grid: 8 by 8. Protects the size of reports and of desired state. */
  gridCells: 64,
  /**
   * Grids in one message to a cluster. Protects `uplinkMessageBytes`: a grid takes up to 16 KiB.
   * The others follow in the next message.
   */
  siblingGrids: 64,
  /**
   * Networks whose users an instance reports. Protects the size of reports. Those with the most
   * users come first, and the others follow when these are served well.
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
   * Addresses of users whose round trips a node keeps for one instance. Protects the node's memory.
   * Further users are not measured until others have left.
   */
  measuredUsers: 4_096,
  /** Latest round trips of one user that a node keeps. Protects the node's memory. */
  windowValues: 64,
  /**
   * Networks of one service whose users were moved to another instance. Protects the size of
   * snapshots. The oldest move is forgotten, and DNS answers with the nearest instance again.
   */
  userMoves: 4_096,
  /**
   * The file with the positions of users. Protects the memory of the orchestrator, which holds the
   * whole file.
   */
  userPositionBytes: 256 * 1024 * 1024,
  /** The same in CSV. Protects the orchestrator, which waits while it reads the file. */
  userPositionTextBytes: 10 * 1024 * 1024,
  /** Lines of this file in CSV. Protects the orchestrator as well. */
  userPositionLines: 100_000,
  /** A question over DNS. Protects the memory of the DNS server. Most take less than 100 bytes. */
  dnsQuestionBytes: 4_096,
  /**
   * An answer over UDP. Protects it from fragmentation, at which resolvers lose answers. A longer
   * answer is sent over TCP.
   */
  dnsDatagramBytes: 1_232,
  /**
   * DNS questions from one network (/24 or /56) that are answered at once. Protects the
   * orchestrator from floods, and others from answers to false senders. Above it, a resolver has
   * to ask over TCP, where each address has the same limit.
   */
  dnsQuestionsPerNetwork: 200,
  /** Time until one more such question is answered. Protects both as well. */
  dnsQuestionPerNetworkMs: 10,
  /** Networks for which these limits are counted. Protects the memory of the DNS server. */
  dnsNetworks: 4_096,
  /**
   * DNS questions of all networks that are answered at once, over UDP and over TCP each. Protects
   * the orchestrator.
   */
  dnsQuestions: 2_000,
  /** Time until one more of them is answered. Protects the orchestrator from floods. */
  dnsQuestionMs: 1,
  /** DNS questions that wait for an instance or for the leader. Protects the memory. */
  dnsWaiting: 1_000,
  /**
   * The same for one service. Protects the questions for other services. Above it, the last known
   * instances are the answer, or `SERVFAIL` without any.
   */
  dnsWaitingPerService: 100,
  /** Open TCP connections of the DNS server. Protects its memory. */
  dnsConnections: 256,
  /** The same from one address. Protects the connections of other addresses. */
  dnsConnectionsPerAddress: 32,
  /** Lifetime of such a connection. Protects the others from clients that never close theirs. */
  dnsConnectionMs: 10_000,
  /**
   * First instances that DNS questions start at once, in one orchestrator. Protects its machines:
   * all strangers can ask.
   */
  dnsStarts: 10,
  /** Time until a question can start one more. Protects the machines as well. */
  dnsStartMs: 6_000,
} as const;

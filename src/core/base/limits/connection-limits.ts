/** Limits of connections between services (ADR 0031). */
export const connectionLimits = {
  /** Services that one service uses. Protects the ports of nodes. */
  usedServices: 32,
  /** More names for one of them. Protects the messages to nodes. */
  usedServiceNames: 16,
  /** Instances of one service at one site that other sites use. Protects the size of reports. */
  listedCopies: 32,
  /**
   * Tunnels that one child or replica has open to an orchestrator. Protects its memory. A member
   * needs one, and more only while earlier ones end. Above it, the oldest tunnel is closed.
   */
  memberTunnels: 8,
  /** Connections over one tunnel at the same time. Protects the memory of both ends. */
  tunnelStreams: 10_000,
  /**
   * Data of a tunnel on its way, and data of one stream that waits for its reader. Protects the
   * memory of both ends.
   */
  tunnelWindowBytes: 4 * 1024 * 1024,
  /**
   * Unread data of all streams of a tunnel. Above it, each stream may have only 64 KiB. Protects
   * the memory from readers that have stopped.
   */
  tunnelUnreadBytes: 16 * 1024 * 1024,
  /** Time until the other end of a tunnel answers. Protects waiting programs. */
  tunnelOpenMs: 10_000,
  /** Ports that one service publishes. Protects the size of its spec. */
  servicePublishedPorts: 16,
  /** Orchestrators that open such a port. Protects the size of messages to clusters. */
  publishedPlaces: 32,
  /** Ports that an orchestrator opens, or has clusters below it open. Protects these messages. */
  publishedPorts: 1_000,
  /** Addresses of replicas that open such ports, in the report of a cluster. Protects its size. */
  publishedAddresses: 256,
  /** Published ports that could not be opened, in the report of a cluster. Protects its size. */
  closedPorts: 32,
  /** Time for a user to say which host is meant. Protects the connections of others. */
  clientHelloMs: 10_000,
  /** The message that names the host. Protects the memory. Usual ones have 2 kB. */
  clientHelloBytes: 32 * 1024,
  /** Packets of this message. Protects the CPU: with each, it is read from its start again. */
  clientHelloPackets: 100,
  /** Connections of users at one published port. Protects the memory, and other connections. */
  publishedConnections: 2_000,
  /**
   * Time without an answer after which a tunnel ends with its connections. Protects programs from a
   * link that is cut.
   */
  tunnelSilenceMs: 20_000,
  /** The same time for new connections, which then take another tunnel. */
  tunnelAnswerMs: 3_000,
  /** Time for the first instance of a service that runs only while it has users. */
  serviceStartMs: 30_000,
  /** Time until an instance accepts a connection. Then the next one is tried. */
  connectMs: 3_000,
  /**
   * Time for which a connection waits while no way to an instance works. Protects programs from the
   * election of a leader.
   */
  connectRetryMs: 10_000,
  /** Connections of one instance with one used service. Protects the memory of the node. */
  serviceConnections: 10_000,
  /** Those that are being opened. Others wait. Protects them from timeouts in a burst. */
  openingConnections: 128,
  /** Clients of one used service over UDP. Protects the memory of the node. */
  datagramClients: 1_000,
  /** Time without datagrams after which a client is forgotten. UDP has no end of a connection. */
  datagramIdleMs: 60_000,
  /** Datagrams of a client that wait. Further ones are lost. Protects the memory of the node. */
  datagramQueueBytes: 1024 * 1024,
  /** Connections from other nodes at `--peer-port`. Protects the memory of the node. */
  peerConnections: 1_000,
} as const;

/** Limits of connections between services (ADR 0040). */
export const connectionLimits = {
  /** Services that one service uses. Protects the ports of nodes. */
  usedServices: 32,
  /** Additional names for one used service. Protects the messages to nodes. */
  usedServiceNames: 16,
  /**
   * Instances of a service that a site lists for other sites to connect to. Protects the size of
   * reports.
   */
  listedCopies: 32,
  /**
   * Tunnels that one child or replica has open to an orchestrator. Protects the orchestrator's
   * memory. A member needs one, and more only while earlier ones are closing. Above the limit, the
   * oldest tunnel is closed. @internal
   */
  memberTunnels: 8,
  /** Concurrent connections over one tunnel. Protects the memory of both ends. */
  tunnelStreams: 10_000,
  /**
   * Data in flight in a tunnel, and unread data of one stream. Protects the memory of both ends.
   * @internal
   */
  tunnelWindowBytes: 4 * 1024 * 1024,
  /**
   * Unread data of all streams of a tunnel. Above this, each stream may have only 64 KiB. Protects
   * memory from readers that have stalled. @internal
   */
  tunnelUnreadBytes: 16 * 1024 * 1024,
  /** The headers with which a stream in a tunnel is opened or accepted. Protects memory. */
  tunnelHeaderBytes: 64 * 1024,
  /** Time for the other end of a tunnel to respond. Protects waiting programs. */
  tunnelOpenMs: 10_000,
  /**
   * Instances of a used service to which a node connects directly. Connections to further ones are
   * relayed. Protects the size of messages to nodes.
   */
  directTargets: 32,
  /**
   * Instances on other nodes that a node knows how to reach, and tickets for its own instances.
   * Further connections are relayed. Protects the same messages.
   */
  directoryEntries: 500,
  /**
   * How long a node admits other nodes directly without hearing from its orchestrator. Protects its
   * services from a machine that was removed meanwhile.
   */
  ticketLifetimeMs: 30 * 24 * 3_600_000,
  /**
   * The interval at which an orchestrator renews the tickets. Protects the disks of nodes.
   * @internal
   */
  ticketRenewalMs: 24 * 3_600_000,
  /** Ports that one service publishes. Protects the size of its spec. */
  servicePublishedPorts: 16,
  /** Orchestrators that open one published port. Protects the size of messages to clusters. */
  publishedPlaces: 32,
  /**
   * Published ports that an orchestrator opens itself or asks its clusters to open. Protects the
   * size of messages to clusters.
   */
  publishedPorts: 1_000,
  /**
   * Entries of `publish` in all services, counted once for each place, including those beyond
   * `publishedPorts`. Protects the CPU of every replica, which visits them all after each change.
   */
  declaredPorts: 20_000,
  /** Like `declaredPorts`, for one namespace. Protects the other namespaces. */
  namespaceDeclaredPorts: 5_000,
  /**
   * Addresses of replicas that open published ports, in the report of a cluster. Protects the
   * report's size.
   */
  publishedAddresses: 256,
  /** Published ports that could not be opened, in the report of a cluster. Protects its size. */
  closedPorts: 32,
  /**
   * Time for a client of a published port to send its TLS ClientHello, which names the host.
   * Protects the connections of other clients.
   */
  clientHelloMs: 10_000,
  /** Size of a TLS ClientHello, which is usually about 2 kB. Protects memory. */
  clientHelloBytes: 32 * 1024,
  /**
   * Packets over which a TLS ClientHello may be split. Protects the CPU, because the message is
   * parsed again from the start after each packet.
   */
  clientHelloPackets: 100,
  /**
   * Concurrent user connections to one published port. Protects memory and the other connections.
   */
  publishedConnections: 2_000,
  /** Length of the path prefix of a route. Protects the size of messages to clusters. */
  routePathLength: 200,
  /**
   * Sealed certificates and trusted proxies of routes in one message to a cluster. Protects
   * `uplinkMessageBytes`. Further routes are sent without them.
   */
  routeCertificateBytes: 2 * 1024 * 1024,
  /** The headers of a request or a response at a route. Protects memory. */
  routeHeaderBytes: 32 * 1024,
  /** Pipelined requests on one connection to a route. Protects memory. */
  routeClientRequests: 100,
  /** Address ranges that one route trusts. Protects the CPU, and the size of a spec. */
  trustedProxies: 64,
  /** Segments of a path that a route has to decode. Protects the CPU. */
  routePathSegments: 128,
  /**
   * Concurrent requests and WebSockets from routes to one service, or to one site of it. Protects
   * the service and the other routes. They are shared fairly between client addresses.
   */
  routeRequests: 1_000,
  /**
   * Time for a client of a route to send the headers of its next request. Protects the connections
   * of other clients.
   */
  routeIdleMs: 30_000,
  /**
   * Time for a client of a route to send or accept the next part of a body. Protects the
   * connections to the service.
   */
  routeStallMs: 60_000,
  /** How long a request waits for a ready instance. Protects clients from updates. */
  routeWaitMs: 15_000,
  /**
   * How long a route reuses a connection to an instance. Protects requests from an instance that
   * stops, which happens 5 s after it is withdrawn. @internal
   */
  routeReuseMs: 2_000,
  /** Pending HTTP-01 challenges of one host. Protects the size of messages to clusters. */
  hostChallenges: 4,
  /** Length of the token or the response of a challenge. Protects the same messages. */
  challengeLength: 256,
  /**
   * Time without a response after which a tunnel and its connections are closed. Protects programs
   * from a link that is cut.
   */
  tunnelSilenceMs: 20_000,
  /** Time without a response after which new connections use another tunnel. @internal */
  tunnelResponseMs: 3_000,
  /** How long a connection waits for the first instance of a service that starts on demand. */
  serviceStartMs: 30_000,
  /** Time for an instance to accept a connection before the next instance is tried. */
  connectMs: 3_000,
  /**
   * How long a connection waits while no route to an instance works. Protects programs from leader
   * elections.
   */
  connectRetryMs: 10_000,
  /** Connections of one instance with one used service. Protects the memory of the node. */
  serviceConnections: 10_000,
  /**
   * Instances of a used service on one node to which the kernel leads connections. With more, the
   * proxy carries them. Protects the size of the firewall rules.
   */
  kernelTargets: 32,
  /** Kernel targets of all clients of a namespace on a node. Protects the node's firewall. */
  namespaceKernelTargets: 8_192,
  /**
   * Used services and closed ports of a namespace's instances on a node, with each port counted
   * again for each network. Protects the firewall, whose rules are written for all teams at once.
   */
  namespaceFirewallEntries: 4_096,
  /**
   * Service connections that may be in the process of opening at once; further ones are queued.
   * Protects them from timing out in a burst. @internal
   */
  openingConnections: 128,
  /** Clients of one used service over UDP. Protects the memory of the node. */
  datagramClients: 1_000,
  /** Idle time after which a datagram client is forgotten, because UDP has no close. */
  datagramIdleMs: 60_000,
  /** Queued datagrams of one client. Further ones are dropped. Protects the memory of the node. */
  datagramQueueBytes: 1024 * 1024,
  /** Direct sessions from other nodes. Protects the memory of the node. */
  peerConnections: 1_000,
} as const;

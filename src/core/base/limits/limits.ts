/**
 * The size and time limits of the kernel; each feature has its own in `core/limits.ts`. Each
 * comment says what the limit bounds and what it protects; docs/reference/limits.md is generated
 * from them. At a limit Tendril refuses with a clear error, and loses nothing that it has accepted.
 *
 * A comment ends in `@internal` if no user can meet the limit: it sizes a batch, a buffer or a
 * cache, paces work, or stops only a peer that breaks the protocol. The page omits these.
 */

import { accessLimits } from './access-limits.ts';
import { autoscaleLimits } from './autoscale-limits.ts';
import { blobLimits } from './blob-limits.ts';
import { configLimits } from './config-limits.ts';
import { connectionLimits } from './connection-limits.ts';
import { containerLimits } from './container-limits.ts';
import { deviceLimits } from './device-limits.ts';
import { diskLimits } from './disk-limits.ts';
import { etcdLimits } from './etcd-limits.ts';
import { gossipLimits } from './gossip-limits.ts';
import { linkLimits } from './link-limits.ts';
import { logLimits } from './log-limits.ts';
import { migrationLimits } from './migration-limits.ts';
import { oidcLimits } from './oidc-limits.ts';
import { placementLimits } from './placement-limits.ts';
import { quotaLimits } from './quota-limits.ts';
import { readingLimits } from './reading-limits.ts';
import { rolloutLimits } from './rollout-limits.ts';
import { treeLimits } from './tree-limits.ts';
import { userLimits } from './user-limits.ts';
import { versionLimits } from './version-limits.ts';
import { vmLimits } from './vm-limits.ts';
import { volumeLimits } from './volume-limits.ts';

export const limits = {
  /**
   * Size of one manifest, including its inline scripts. Protects the memory of the client and the
   * API.
   */
  manifestBytes: 1024 * 1024,
  /** Resources in one manifest. Protects the orchestrator from very long requests. */
  manifestDocuments: 500,
  /**
   * Changed settings in a file, times the services that use them, times the sites. A larger file
   * is checked whole, but committed one resource at a time. Protects heartbeats.
   */
  changeWork: 40_000,
  /** Levels of nesting in a YAML file. Protects the stack of its parser. */
  yamlDepth: 128,
  /** Size of an API request's body. Protects the memory of the API. */
  requestBodyBytes: 1024 * 1024,
  /**
   * Size of a YAML file in an API request. Protects the heartbeats of the orchestrator, because
   * hostile YAML takes about 25 ms per KiB to parse.
   */
  requestYamlBytes: 4 * 1024,
  /**
   * Body of a request without a token, such as a request to join. Protects the memory of the API
   * from unauthenticated clients. A certificate request with the addresses of a machine is several
   * times smaller.
   */
  unauthenticatedBodyBytes: 32 * 1024,
  /** Time to send one request. Protects the API from clients that never finish theirs. */
  requestTimeoutMs: 30_000,
  /**
   * Size of an inline script. Protects the log and the messages to nodes, which contain the script.
   */
  scriptBytes: 256 * 1024,
  /** Instances of one service. Protects the orchestrator from a mistyped replica count. */
  replicas: 1_000,
  /** Instances of one orchestrator. Protects its memory. A larger deployment adds clusters. */
  instances: 100_000,
  /** Services of one orchestrator. Protects its memory and its snapshots. */
  services: 10_000,
  /** Generations of a service, for automatic rollbacks and pins. Protects the size of snapshots. */
  serviceVersions: 10,
  /** Total size of the specs of these generations. Protects the size of snapshots. */
  serviceVersionsBytes: 1024 * 1024,
  /** The author or the subject of a commit. Protects the size of snapshots. */
  commitTextLength: 200,
  /** Nodes and clusters of one orchestrator. Protects its memory. */
  children: 10_000,
  /**
   * Heartbeats that an orchestrator handles per second. Protects its CPU time: the more children it
   * has, the less often each of them sends a heartbeat.
   */
  heartbeatsPerSecond: 500,
  /**
   * The longest report interval of a child. Protects its usage history, which needs a reading each
   * minute, and a cluster's instances, which count as lost after a minute of silence.
   */
  reportIntervalMs: 30_000,
  /** Replicas of one orchestrator. Protects the leader, which sends the log to every replica. */
  orchestratorReplicas: 32,
  /**
   * Voting replicas. Protects commit latency, because every commit waits for a majority. More than
   * seven voters add little safety.
   */
  orchestratorVoters: 7,
  /** Tokens without a user in one orchestrator. Protects its memory and its snapshots. */
  tokens: 1_000,
  /** Labels of one service or node. Protects the size of summaries. */
  labels: 64,
  /** Confirmed labels of one child, of which its first report may use half. Protects the state. */
  confirmedLabels: 2_048,
  /** Characters of a label's value. Protects the size of summaries. */
  labelValueLength: 253,
  /**
   * Characters of a label selector. Protects the CPU, because the selector is matched against every
   * free node.
   */
  selectorLength: 2_048,
  /** Environment variables of a service. Protects the log and the messages to nodes. */
  envEntries: 256,
  /** Size of one environment variable's value. Protects the log and the messages to nodes. */
  envValueBytes: 32 * 1024,
  /**
   * Lower bound of the initial restart back-off of a failing instance, even if its service sets
   * less. Protects the node's CPU.
   */
  restartBackoffMinMs: 100,
  /**
   * Lower bound of the maximum restart back-off of a failing instance, even if its service sets
   * less. Protects the node's CPU, which a few instances could saturate by restarting more than
   * once a second.
   */
  restartMaxBackoffMinMs: 1_000,
  /** Entries in the `dependsOn` of a service. Protects the node's CPU. */
  dependencies: 64,
  /**
   * Time for which an instance that was running before a reboot waits for its `dependsOn`. Protects
   * an unattended site from a dependency that never becomes healthy.
   */
  dependencyWaitMs: 300_000,
  /** Minimum interval and minimum timeout of a health check. Protects the node's CPU. */
  healthCheckMinMs: 100,
  /** Maximum interval and maximum timeout of a health check. Protects users from a typing error. */
  healthCheckMaxMs: 3_600_000,
  /** Size of the response headers of a health check. Protects the node's memory. */
  healthHeaderBytes: 16 * 1024,
  /** Size of the headers with which an HTTP proxy responds to CONNECT. Protects memory. */
  proxyHeaderBytes: 16 * 1024,
  /** Addresses of one name that are tried for a connection. Protects file descriptors. */
  dialledAddresses: 16,
  /**
   * Output of a health check command. Protects the node's CPU: further output is read slowly, so
   * the command may time out.
   */
  healthOutputBytes: 64 * 1024,
  /** Characters of the line of output that explains a failure. Protects the size of reports. */
  outputLineLength: 200,
  /**
   * Words of a command: the program and its arguments. Protects the log and the messages to nodes.
   */
  commandWords: 256,
  /** Size of one argument of a command. Protects the log and the messages to nodes. */
  commandWordBytes: 32 * 1024,
  /**
   * Added to the kernel's out-of-memory score of instances, in thousandths of the machine's memory.
   * Protects tendril, because the kernel kills an instance first.
   */
  instanceOomScore: 500,
  /**
   * Processes and threads of an instance that has its own user id. Protects the node from fork
   * bombs. The limit is an eighth of what a small machine allows.
   */
  instanceProcesses: 4_096,
  /** Size of a file's extended header in a tar archive. Protects the memory of the reader. */
  tarHeaderBytes: 1024 * 1024,
  /**
   * Characters from the end of a task's output that are stored with its result. Protects the log.
   */
  taskOutputLength: 1_024,
  /**
   * How long an idle WebAssembly process is kept for the next task that uses the same module.
   * Protects memory. @internal
   */
  wasmIdleMs: 5_000,
  /**
   * Idle WebAssembly processes on one node. Protects the node's memory, because idle processes have
   * no memory reservation. @internal
   */
  wasmIdleProcesses: 8,
  ...versionLimits,
  /**
   * How long a node may be offline for a restart before its instances are replaced. An upgrade
   * renews this lease. Protects services from an interrupted upgrade.
   */
  restartLeaseMs: 30_000,
  /**
   * Operations that a queue runs at once, or starts in a burst. Protects users from a typing error.
   */
  queueOperations: 100,
  /** One message of `exec`, `cp` or `port-forward`. Protects the memory of each level. @internal */
  debugFrameBytes: 256 * 1024,
  /**
   * Time between the heartbeats of an `exec`, `cp` or `port-forward` session. Protects the session
   * from NAT routers that drop idle connections. @internal
   */
  debugHeartbeatMs: 10_000,
  /**
   * Time for which a debug session may go without a heartbeat. Protects a node from commands whose
   * client has vanished.
   */
  debugSilenceMs: 30_000,
  ...blobLimits,
  ...diskLimits,
  ...connectionLimits,
  ...configLimits,
  /** Secrets of one service. Protects the messages to nodes. */
  serviceSecrets: 16,
  /** Configs of one service, or files of one instance. Protects the messages to nodes. */
  instanceFiles: 256,
  /** Ports of one service. Protects the size of reports. */
  ports: 512,
  /**
   * Recent changes to a child's desired state that the parent remembers, so that it can recognise
   * the version in a hello. A child that is further behind gets its whole desired state. Protects
   * the memory and the snapshots of the parent. @internal
   */
  versionStamps: 32,
  ...volumeLimits,
  /**
   * Size of one message between a child and its parent. Protects the memory of both. A larger
   * desired state, hello or report is sent in parts.
   */
  uplinkMessageBytes: 4 * 1024 * 1024,
  /**
   * Arrays and objects allowed in a message between a child and its parent, whatever its length.
   * Protects the memory of the receiver, because many small values take much more memory than their
   * JSON text. Longer messages may have more, see `uplinkValueBytes`.
   */
  uplinkMessageValues: 4_096,
  /**
   * Message bytes needed for each additional array or object. Protects the memory of the receiver,
   * as `uplinkMessageValues` does. A sender pads a denser message with spaces.
   */
  uplinkValueBytes: 16,
  /**
   * Data buffered for a child, a parent or a watcher that reads too slowly, in addition to the
   * largest burst on its connection. Protects the memory of the sender, which then closes the link.
   */
  uplinkOutgoingBytes: 8 * 1024 * 1024,
  /**
   * Size above which the response to a hello begins with an empty part. Protects a child on a slow
   * link, which sends no heartbeat before the first part and would count as offline. @internal
   */
  helloResponseBytes: 32 * 1024,
  /**
   * MQTT packets of one child in a turn of the event loop. Protects the other children. @internal
   */
  uplinkTurnPackets: 8,
  /** Size of an MQTT packet other than PUBLISH. Protects the parent's CPU. @internal */
  uplinkControlBytes: 8 * 1024,
  /**
   * MQTT packets from a child that is not reading the responses. Protects the parent's memory.
   * @internal
   */
  uplinkUnreadPackets: 20_000,
  /**
   * Addresses of an orchestrator's replicas that a client keeps. Protects clients from an unbounded
   * list. Equal to `orchestratorReplicas`. @internal
   */
  orchestratorAddresses: 32,
  /**
   * Datagrams of a LAN search that a replica or a searching member handles in a second. Protects
   * the CPU, because each one costs a signature or its verification.
   */
  discoveryDatagrams: 64,
  /** The share of one sender in `discoveryDatagrams`. Protects the other senders. */
  discoveryDatagramsPerSender: 8,
  /**
   * Characters of a replica's address. Protects the memory of clients. The longest host name with a
   * port fits twice.
   */
  addressLength: 512,
  /**
   * Watch-only connections per certificate, in addition to the node's own connection. Protects the
   * broker from a node that opens many.
   */
  uplinkWatchers: 8,
  /**
   * Assignments in one `desired` message. Protects the parent's other children, which wait while it
   * writes the message. @internal
   */
  desiredBatch: 500,
  /**
   * Characters of the assignments in a `desired` message that has more than one. Protects
   * `uplinkMessageBytes`: in UTF-8 a character takes at most three bytes. @internal
   */
  desiredBatchLength: 1024 * 1024,
  /**
   * Characters of the reason in an instance's report. Protects the size of reports, because a
   * message from a container engine can be several pages long.
   */
  reasonLength: 1024,
  /**
   * Characters of the path to a node. Protects the size of reports. A path with four levels fits.
   */
  nodePathLength: 255,
  /** Characters of a program's version. Protects the size of messages. */
  softwareLength: 256,
  ...treeLimits,
  ...logLimits,
  /**
   * Placement decisions that every replica keeps. Protects the size of snapshots: this many take
   * about a megabyte, and cover hours in an ordinary cluster.
   */
  decisionRecords: 2_048,
  /**
   * Candidates that a decision record lists, the chosen one first. Protects the size of the log.
   * The other candidates are only counted.
   */
  decisionCandidates: 3,
  /**
   * Placement decisions in one round (docs/adr/0012). Protects other requests, which wait about ten
   * milliseconds for a round (bench/commit.ts). The entry of one round stays far below
   * `logEntryBytes`. @internal
   */
  decisionsPerRound: 256,
  /** The wait between two rounds for a service in a reconciliation loop. Protects the disk. */
  reconcileBackOffMs: 10_000,
  /**
   * Instances of one service that are placed together with the instances of other services
   * (`near`); the rest are placed afterwards. Protects the orchestrator from long rounds.
   */
  groupInstances: 32,
  /**
   * Instances of all services that are placed together (`near`); the rest are placed afterwards. If
   * more services are linked, each starts after those that it uses. Protects the orchestrator from
   * long rounds.
   */
  groupSize: 256,
  /**
   * Children and instances that the failed searches of one round examine. After that, each service
   * gets one more search and continues in the next step. Protects the orchestrator from long steps.
   * @internal
   */
  failedSearchRecords: 16_000,
  /**
   * Distinct requirements for which an orchestrator caches a ranking of its children. Protects its
   * memory: each ranking has one entry for every child. @internal
   */
  placementRankings: 16,
  ...placementLimits,
  /**
   * Results of requests that an orchestrator remembers, for clients that retry after a lost
   * response. Protects its memory and the size of its snapshots.
   */
  rememberedRequests: 4_096,
  /** Characters of a remembered refusal. Protects memory. A retry gets the truncated message. */
  rememberedRefusalLength: 1_024,
  /**
   * Log entries between two snapshots. Protects the startup time, because they are replayed at
   * startup. @internal
   */
  logEntriesPerSnapshot: 4_096,
  /**
   * Size of the log entries between two snapshots, unless the last snapshot was larger. Protects
   * the memory of the replicas, which hold these entries. @internal
   */
  logBytesPerSnapshot: 8 * 1024 * 1024,
  /**
   * Size of a snapshot. Protects the next start, which reads the snapshot as one string. A
   * larger state keeps its log instead.
   */
  snapshotBytes: 500 * 1024 * 1024,
  /**
   * Size of one log entry. Protects the memory of the replicas. It leaves room for the largest
   * request body plus the data that the orchestrator adds.
   */
  logEntryBytes: 4 * 1024 * 1024,
  /** Log entries per disk sync. Protects their latency; larger batches gain nothing. @internal */
  logBatchEntries: 512,
  /**
   * Size of the log entries in one disk sync. Protects memory, which holds two copies of them.
   * @internal
   */
  logBatchBytes: 4 * 1024 * 1024,
  /**
   * A sender's next request is refused while `backlogRequests` of its requests are uncommitted and
   * the oldest has waited this long. Protects the response times of a busy leader.
   */
  backlogMs: 1_000,
  /** See `backlogMs`. Protects a few parallel commands from being refused for one slow sync. */
  backlogRequests: 8,
  /** Proposals queued for writing to disk. Protects the memory of the leader. */
  logQueueEntries: 16_384,
  /** Total size of the proposals queued for writing to disk. Protects the memory of the leader. */
  logQueueBytes: 32 * 1024 * 1024,
  /**
   * Unacknowledged messages with log entries to one follower. Protects the memory of leader and
   * follower. The limit is high enough to saturate a high-latency link. @internal
   */
  raftMessagesInFlight: 64,
  /**
   * Size of the unacknowledged messages with log entries to one follower. Protects the memory of
   * the leader from a follower that stops reading. @internal
   */
  raftBytesInFlight: 16 * 1024 * 1024,
  /**
   * Log entries that are kept although a snapshot contains them. Protects the network: a replica
   * that was briefly offline does not need a snapshot. @internal
   */
  logTailEntries: 1_024,
  /**
   * Size of the log entries that are kept although a snapshot contains them. Protects memory.
   * @internal
   */
  logTailBytes: 4 * 1024 * 1024,
  /**
   * Factor by which the log may exceed its usual length between two snapshots while a replica is
   * catching up. Protects the memory of the leader: a longer log is truncated, and the replica gets
   * a new snapshot. @internal
   */
  raftSnapshotsHeld: 4,
  /** Reads that wait until a quorum confirms the leader. Protects the memory of the leader. */
  raftReads: 4_096,
  /**
   * Size of one message between replicas. Protects the memory of the receiver. It is large enough
   * for a full batch of log entries or a piece of a snapshot. @internal
   */
  peerFrameBytes: 4 * 1024 * 1024 + 64 * 1024,
  /**
   * Data buffered for a replica that reads too slowly. Protects the memory of the sender, which
   * drops further messages. The limit exceeds `raftBytesInFlight` by more than one batch. @internal
   */
  peerOutgoingBytes: 24 * 1024 * 1024,
  /**
   * Streams that one replica relays, or opens through relays. Protects its memory. The largest
   * group fits even if its 465 other pairs are linked through this replica, with two streams each.
   * @internal
   */
  relayedPeerStreams: 1_024,
  /**
   * Routes that a replica keeps from each directly connected replica. Protects its memory. Twice
   * `orchestratorReplicas`, because a replica that is catching up knows both old and new members.
   * @internal
   */
  routesPerNeighbour: 64,
  /**
   * Size of the report about its children that a replica sends with its vote. Protects the memory
   * of the receiver. A hundred nodes with labels and instances fit.
   */
  peerAttachmentBytes: 256 * 1024,
  /**
   * Size of the replica list in a message between replicas. Protects the memory of the receiver. It
   * is large enough for the maximum number of replicas with the longest names and addresses.
   * @internal
   */
  peerMembershipBytes: 32 * 1024,
  ...etcdLimits,
  /**
   * Size of one piece of a snapshot. Protects the latency of proposals, which wait for at most one
   * piece. @internal
   */
  snapshotPieceBytes: 1024 * 1024,
  /**
   * Size of one document in a node's store, such as its desired state. Protects the node's memory
   * and disk. It is large enough for hundreds of assignments with inline scripts.
   */
  documentBytes: 64 * 1024 * 1024,
  ...containerLimits,
  ...vmLimits,
  ...oidcLimits,
  ...deviceLimits,
  /**
   * Size of a certificate, key or certificate request in PEM form. Protects the memory of the
   * receiver. The limit is ten times the usual size, which leaves room for many host names.
   */
  pemBytes: 16 * 1024,
  /** Rotations of one CA. Each adds a certificate to the chain, and OpenSSL verifies up to 100. */
  rotations: 64,
  /**
   * Names and addresses in the certificate of an orchestrator. Protects the size of TLS handshakes.
   * On a machine with more addresses, only some are in the certificate.
   */
  certificateNames: 128,
  /** Size of a response that a client reads into memory in full. Protects the client's memory. */
  responseBodyBytes: 16 * 1024 * 1024,
  /** Arrays and objects in a response, plus one for each `uplinkValueBytes`. Protects memory. */
  responseValues: 250_000,
  /** Time for a TLS handshake. Protects the server from unfinished connections. */
  handshakeTimeoutMs: 10_000,
  /** A peer's TLS handshake, which has a certificate for each rotation. Protects the CPU. */
  handshakeBytes: 48 * 1024,
  /** Certificates in the chain of a published host. Protects the CPU. */
  hostChainCertificates: 10,
  /** Connections without a valid certificate. Protects the connections of members. */
  unauthenticatedConnections: 2_048,
  /**
   * Connections without a valid certificate from one address. Protects unauthenticated clients at
   * other addresses. A site behind one NAT can reconnect.
   */
  unauthenticatedPerAddress: 256,
  /**
   * Grace period during which a new connection without a valid certificate is not evicted by newer
   * ones. Protects legitimate clients, whose handshake and request take less time.
   */
  unauthenticatedGraceMs: 2_000,
  /**
   * Burst of on-demand elections that unauthenticated requests, such as join requests, can trigger.
   * Protects the replicas from needless elections. Further requests are refused.
   */
  unauthenticatedWakes: 5,
  /**
   * Time until unauthenticated requests can trigger one more election. Protects the replicas from
   * needless elections.
   */
  unauthenticatedWakeEachMs: 10_000,
  /** Pipelined requests on one connection that await a response. Protects the memory of the API. */
  pipelinedRequests: 8,
  /**
   * Connections waiting for the server to accept them. Protects clients when many connect at once.
   * This is the default maximum on Linux; further clients retry after 1, 3 and 7 seconds.
   */
  acceptQueue: 4_096,
  /** Open connections at the TLS port. Protects the server's memory. */
  connections: 32_768,
  /** Open watch and log streams at one API. Protects its memory. */
  openStreams: 256,
  /**
   * Open watch and log streams of one user, or of one token without a user. Protects the streams of
   * other users.
   */
  openStreamsPerUser: 64,
  /**
   * Interval at which the permissions of a stream's user are checked again. Protects data from a
   * user who has lost a role.
   */
  streamRightsMs: 5_000,
  /**
   * Changes queued for a client that reads a watch too slowly. Protects the memory of the API,
   * which closes the stream at this limit. Only the latest change of each resource is queued.
   */
  watchBacklog: 10_000,
  /**
   * Time between heartbeats on an idle stream. Protects the API from clients that have disappeared:
   * a stream is closed after two unread heartbeats.
   */
  streamHeartbeatMs: 15_000,
  /** Time for a client to read the last response. Protects the server from idle connections. */
  lingerMs: 5_000,
  /** Time for a cluster to answer a forwarded request. Protects the waiting client. */
  childResponseMs: 3_000,
  ...accessLimits,
  ...userLimits,
  ...gossipLimits,
  ...linkLimits,
  ...readingLimits,
  ...rolloutLimits,
  ...autoscaleLimits,
  ...migrationLimits,
  ...quotaLimits,
  /** Errors in a large input, beyond which only the first is reported. Protects memory. */
  validationErrors: 1_000,
  /** Problems listed in one error. Protects the reader, and the size of the response. */
  errorDetails: 50,
} as const;

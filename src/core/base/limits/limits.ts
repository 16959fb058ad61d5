/**
 * All size and time limits of Tendril. Each comment says what the limit bounds and what it
 * protects; docs/reference/limits.md is generated from them. At a limit Tendril refuses with a
 * clear error, and loses nothing that it has accepted.
 */

import { artifactLimits } from '../../../features/artifacts/core/limits.ts';
import { debugLimits } from '../../../features/debug/core/limits.ts';
import { formationLimits } from '../../../features/micro-clouds/core/limits.ts';
import { taskLimits } from '../../../features/tasks/core/limits.ts';
import { upgradeLimits } from '../../../features/upgrades/core/limits.ts';
import { accessLimits } from './access-limits.ts';
import { configLimits } from './config-limits.ts';
import { connectionLimits } from './connection-limits.ts';
import { containerLimits } from './container-limits.ts';
import { deviceLimits } from './device-limits.ts';
import { diskLimits } from './disk-limits.ts';
import { etcdLimits } from './etcd-limits.ts';
import { gossipLimits } from './gossip-limits.ts';
import { logLimits } from './log-limits.ts';
import { migrationLimits } from './migration-limits.ts';
import { oidcLimits } from './oidc-limits.ts';
import { placementLimits } from './placement-limits.ts';
import { quotaLimits } from './quota-limits.ts';
import { readingLimits } from './reading-limits.ts';
import { treeLimits } from './tree-limits.ts';
import { userLimits } from './user-limits.ts';
import { vmLimits } from './vm-limits.ts';
import { volumeLimits } from './volume-limits.ts';

export const limits = {
  /** One manifest with its inline scripts. Protects the memory of client and API. */
  manifestBytes: 1024 * 1024,
  /** Resources in one manifest. Protects the orchestrator from very long requests. */
  manifestDocuments: 500,
  /** The body of an API request. Protects the memory of the API. */
  requestBodyBytes: 1024 * 1024,
  /**
   * Body of a request without a token, such as a request to join. Protects the memory of the API
   * from unauthenticated clients. A certificate request with the addresses of a machine is several
   * times smaller.
   */
  strangerBodyBytes: 32 * 1024,
  /** Time to send one request. Protects the API from clients that never finish theirs. */
  requestTimeoutMs: 30_000,
  /** An inline script. Protects the log and the messages to nodes, which carry it. */
  scriptBytes: 256 * 1024,
  /** Instances of one service. Protects the orchestrator from a typing error. */
  replicas: 1_000,
  /** Instances of one orchestrator. Protects its memory. A larger deployment adds clusters. */
  instances: 100_000,
  /** Services of one orchestrator. Protects its memory and its snapshots. */
  services: 10_000,
  /** Versions of a service that it can return to. Protects the size of snapshots. */
  serviceVersions: 10,
  /** The specs of these versions together. Protects the size of snapshots. */
  serviceVersionsBytes: 1024 * 1024,
  /** Nodes and clusters of one orchestrator. Protects its memory. */
  children: 10_000,
  /**
   * Heartbeats that an orchestrator handles in a second. Protects its CPU time: with more children,
   * each sends them less often.
   */
  heartbeatsPerSecond: 500,
  /** Replicas of one orchestrator. Protects the leader, which sends each the log. */
  orchestratorReplicas: 32,
  /**
   * Replicas that vote. Protects the speed of commits: each waits for a majority. More than seven
   * voters hardly improve the safety.
   */
  orchestratorVoters: 7,
  /** Tokens without a user in one orchestrator. Protects its memory and its snapshots. */
  tokens: 1_000,
  /** Labels of one service or node. Protects the size of summaries. */
  labels: 64,
  /** Characters of a label's value. Protects the size of summaries. */
  labelValueLength: 253,
  /** Characters of a label selector. Protects the CPU: each free node is compared with it. */
  selectorLength: 2_048,
  /** Environment variables of a service. Protects the log and the messages to nodes. */
  envEntries: 256,
  /** One environment variable. Protects the log and the messages to nodes. */
  envValueBytes: 32 * 1024,
  /**
   * Minimum of the first pause between restarts of a failing instance, even if its service sets
   * less. Protects the node's CPU.
   */
  restartBackoffMinMs: 100,
  /**
   * Minimum of the longest pause between restarts of a failing instance, even if its service sets
   * less. Protects the node's CPU: a few instances that restart more than once a second could use
   * all of it.
   */
  restartMaxBackoffMinMs: 1_000,
  /**
   * Minimum of the time between two health checks of an instance, and of their timeout. Protects
   * the node's CPU.
   */
  healthCheckMinMs: 100,
  /** Maximum of both. Protects users from a typing error. */
  healthCheckMaxMs: 3_600_000,
  /** The headers of an answer to a health check. Protects the node's memory. */
  healthHeaderBytes: 16 * 1024,
  /**
   * Output of a command that checks an instance. Protects the node's CPU: more is read slowly, so
   * the command may reach its timeout.
   */
  healthOutputBytes: 64 * 1024,
  /** Characters of the line of output that explains a failure. Protects the size of reports. */
  outputLineLength: 200,
  /** A program and its arguments. Protects the log and the messages to nodes. */
  commandWords: 256,
  /** One argument of a command. Protects the log and the messages to nodes. */
  commandWordBytes: 32 * 1024,
  /**
   * Added to the kernel's out-of-memory score of instances, in thousandths of the machine's memory.
   * Protects tendril: the kernel ends an instance first.
   */
  instanceOomScore: 500,
  /**
   * Processes and threads of an instance that has its own user id. Protects the node from fork
   * bombs. It is an eighth of what a small machine allows.
   */
  instanceProcesses: 4_096,
  ...formationLimits,
  ...taskLimits,
  ...artifactLimits,
  ...diskLimits,
  ...upgradeLimits,
  ...connectionLimits,
  ...configLimits,
  /** Secrets of one service. Protects the messages to nodes. */
  serviceSecrets: 16,
  /** Configs of one service, or files of one instance. Protects the messages to nodes. */
  instanceFiles: 256,
  /** Ports of one service. Protects the size of reports. */
  ports: 32,
  /**
   * Changes of a child's desired state that its parent can recognise in a hello. A child that has
   * missed more gets its whole desired state. Protects the memory and the snapshots of the parent.
   */
  versionStamps: 32,
  ...volumeLimits,
  /**
   * One message between a child and its parent. Protects the memory of both. Desired state, hellos
   * and reports that are larger are sent in parts.
   */
  uplinkMessageBytes: 4 * 1024 * 1024,
  /**
   * Lists and objects that any message between a child and its parent may have. Protects the memory
   * of the receiver: many small values take much more memory than their text. Longer messages may
   * have more, see `uplinkValueBytes`.
   */
  uplinkMessageValues: 4_096,
  /**
   * A message may have one more list or object for this much text. Protects the memory of the
   * receiver, as `uplinkMessageValues` does. The densest honest value, an endpoint, takes 40 bytes.
   */
  uplinkValueBytes: 16,
  /**
   * Data that waits for a child, a parent or a watcher that reads too slowly. Protects the memory
   * of the sender, which closes the link. Two messages of the largest size fit.
   */
  uplinkOutgoingBytes: 8 * 1024 * 1024,
  /**
   * Addresses of an orchestrator's replicas that a client keeps. Protects clients from an endless
   * list. It is as large as `orchestratorReplicas`.
   */
  orchestratorAddresses: 32,
  /**
   * Characters of a replica's address. Protects the memory of clients. The longest host name with a
   * port fits twice.
   */
  addressLength: 512,
  /**
   * Connections that only watch, for one certificate, beside the connection of the node itself.
   * Protects the broker from one node that opens many.
   */
  uplinkWatchers: 8,
  /**
   * Assignments in one `desired` message. Protects the parent's other children, which wait while it
   * writes the message.
   */
  desiredBatch: 500,
  /**
   * Characters of the assignments in one `desired` message, if there are several. Protects
   * `uplinkMessageBytes`: in UTF-8 a character takes at most three bytes.
   */
  desiredBatchLength: 1024 * 1024,
  /**
   * Characters of the reason in the report of an instance. Protects the size of reports: a message
   * of a container engine can have several pages.
   */
  reasonLength: 1024,
  /** Characters of the path to a node. Protects the size of reports. Names of four levels fit. */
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
   * Placement decisions in one round (docs/adr/0014). Protects other requests, which wait about ten
   * milliseconds for a round (bench/commit.ts). The entry of one round stays far below
   * `logEntryBytes`.
   */
  decisionsPerRound: 256,
  /**
   * Instances of one service that get their places together with those of others (`near`). The
   * others follow. Protects the orchestrator from long rounds.
   */
  groupInstances: 32,
  /**
   * Different requirements for which an orchestrator keeps a ranking of its children. Protects its
   * memory: each ranking has one item for every child.
   */
  placementRankings: 16,
  ...placementLimits,
  /**
   * Results of requests that an orchestrator remembers, for clients that repeat a request after a
   * lost answer. Protects its memory and the size of its snapshots.
   */
  rememberedRequests: 4_096,
  /** Log entries between two snapshots. Protects the time of a start, which applies them again. */
  logEntriesPerSnapshot: 4_096,
  /**
   * Size of the log entries between two snapshots, unless the last snapshot was larger. Protects
   * the memory of the replicas, which hold these entries.
   */
  logBytesPerSnapshot: 8 * 1024 * 1024,
  /**
   * One log entry. Protects the memory of the replicas. The largest request body fits, with the
   * data that the orchestrator adds.
   */
  logEntryBytes: 4 * 1024 * 1024,
  /**
   * Log entries of one disk sync. Protects their delay: more gain nothing (bench/log.ts).
   */
  logBatchEntries: 512,
  /** Size of the entries of one disk sync. Protects the memory, which has them twice. */
  logBatchBytes: 4 * 1024 * 1024,
  /** Proposals that wait for the disk. Protects the memory of the leader. */
  logQueueEntries: 16_384,
  /** Size of the proposals that wait for the disk. Protects the memory of the leader. */
  logQueueBytes: 32 * 1024 * 1024,
  /**
   * Unanswered messages with log entries to one follower. Protects the memory of both. It is high
   * enough to use a link with a long delay fully.
   */
  raftMessagesInFlight: 64,
  /**
   * Size of the unanswered messages with log entries to one follower. Protects the memory of the
   * leader from a follower that stops reading.
   */
  raftBytesInFlight: 16 * 1024 * 1024,
  /**
   * Log entries that are kept although a snapshot contains them. Protects the network: a replica
   * that was away for a moment needs no snapshot.
   */
  logTailEntries: 1_024,
  /** Size of the log entries that a snapshot contains too. Protects the memory. */
  logTailBytes: 4 * 1024 * 1024,
  /**
   * The log may grow to this many times its length between two snapshots, for a replica that is
   * catching up. Protects the memory of the leader: a longer log is cut, and the replica gets a new
   * snapshot.
   */
  raftSnapshotsHeld: 4,
  /** Reads that wait until a quorum confirms the leader. Protects the memory of the leader. */
  raftReads: 4_096,
  /**
   * One message between replicas. Protects the memory of the receiver. A full batch of log entries
   * fits, or a piece of a snapshot.
   */
  peerFrameBytes: 4 * 1024 * 1024 + 64 * 1024,
  /**
   * Data that waits for a replica that reads too slowly. Protects the memory of the sender, which
   * drops further messages. It is above `raftBytesInFlight` by more than one batch.
   */
  peerOutgoingBytes: 24 * 1024 * 1024,
  /**
   * Links between other replicas that a replica passes on. Protects its memory and its network. It
   * is enough for seven voters, of which six reach only this one.
   */
  relayedPeerLinks: 32,
  /**
   * The report on its children that a replica sends with its vote. Protects the memory of the
   * receiver. A hundred nodes with labels and instances fit.
   */
  peerAttachmentBytes: 256 * 1024,
  /**
   * The list of replicas in a message between replicas. Protects the memory of the receiver. All
   * replicas fit with the longest names and addresses.
   */
  peerMembershipBytes: 32 * 1024,
  ...etcdLimits,
  /** One piece of a snapshot. Protects proposals, which wait for one piece only. */
  snapshotPieceBytes: 1024 * 1024,
  /**
   * One document in a node's store, such as its desired state. Protects the node's memory and disk.
   * Hundreds of assignments with inline scripts fit.
   */
  documentBytes: 64 * 1024 * 1024,
  ...containerLimits,
  ...vmLimits,
  ...oidcLimits,
  ...deviceLimits,
  /**
   * A certificate, key or certificate request as text. Protects the memory of the receiver. It is
   * ten times the usual size, so many names fit.
   */
  pemBytes: 16 * 1024,
  /**
   * Names and addresses in the certificate of an orchestrator. Protects the size of TLS handshakes.
   * On a machine with more addresses, only some are in the certificate.
   */
  certificateNames: 128,
  /** A response that a client reads as a whole. Protects the client's memory. */
  responseBodyBytes: 16 * 1024 * 1024,
  /** Time for a TLS handshake. Protects the server from unfinished connections. */
  handshakeTimeoutMs: 10_000,
  /** Connections without a valid certificate. Protects the connections of members. */
  strangers: 2_048,
  /**
   * Connections without a valid certificate from one address. Protects unauthenticated clients at
   * other addresses. A site behind one NAT can reconnect.
   */
  strangersPerAddress: 256,
  /**
   * Time in which a new connection without a valid certificate is not closed in favour of newer
   * ones. Protects honest clients: a handshake and a request take less.
   */
  strangerGraceMs: 2_000,
  /**
   * Elections on demand that unauthenticated requests can cause at once, such as requests to join.
   * Protects the replicas from needless elections. Further requests are refused.
   */
  strangerWakes: 5,
  /** Time until such requests can cause one more election. Protects the replicas as well. */
  strangerWakeEachMs: 10_000,
  /** Unanswered requests on one connection. Protects the memory of the API. */
  pipelinedRequests: 8,
  /**
   * Connections that wait until the server accepts them. Protects clients when many connect at
   * once. It is the default maximum of Linux; further clients try again after 1, 3 and 7 seconds.
   */
  acceptQueue: 4_096,
  /** Open connections at the TLS port. Protects the server's memory. */
  connections: 32_768,
  /** Open watch and log streams at one API. Protects its memory. */
  openStreams: 256,
  /** Open watch and log streams of one token. Protects those of other tokens. */
  openStreamsPerToken: 64,
  /** Time between the checks of a stream's user. Protects data from a user who has lost a role. */
  streamRightsMs: 5_000,
  /**
   * Changes that wait for a client which reads a watch too slowly. Protects the memory of the API,
   * which closes the stream. Only the last change of each resource waits.
   */
  watchBacklog: 10_000,
  /**
   * Time between heartbeats on a stream without data. Protects the API from clients that have gone:
   * it closes a stream after two unread heartbeats.
   */
  streamHeartbeatMs: 15_000,
  /** Time to read the last response. Protects the server from idle connections. */
  lingerMs: 5_000,
  /** Time for a cluster to answer a forwarded request. Protects the waiting client. */
  childAnswerMs: 3_000,
  ...accessLimits,
  ...userLimits,
  ...gossipLimits,
  ...debugLimits,
  ...readingLimits,
  ...migrationLimits,
  ...quotaLimits,
  /** Mistakes that an error lists. Protects the reader, and the size of the response. */
  errorDetails: 50,
} as const;

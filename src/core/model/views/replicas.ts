/** The replicas of an orchestrator: their desired roles, and the observed state for users. */
import * as z from 'zod/mini';

/** In RODS (chapter 3), a voter is a candidate and a learner a replica. */
export const REPLICA_ROLES = ['voter', 'learner'] as const;
export type ReplicaRole = (typeof REPLICA_ROLES)[number];

/** Accepts the names of RODS as well. */
export function parseReplicaRole(name: string): ReplicaRole | null {
  if (name === 'candidate') return 'voter';
  if (name === 'replica') return 'learner';
  return REPLICA_ROLES.find((role) => role === name) ?? null;
}

/** Whether a leader is always elected, or only while there is something to decide (ADR 0013). */
export const LEADERSHIP_MODES = ['standing', 'on-demand'] as const;
export type LeadershipMode = (typeof LEADERSHIP_MODES)[number];

export interface ReplicaAnnouncement {
  /** `https://host:port` */
  readonly url: string;
  /** The version of its program . Undefined until the replica announces it. */
  readonly software?: string | undefined;
  /** Its protocol version, announced together with `software`. */
  readonly protocol?: number | undefined;
  /** In a formed cluster: it has the key of the certificate authority. */
  readonly holdsAuthority?: boolean | undefined;
}

/**
 * A desired replica. drivers/replica/membership-reconciler.ts changes the Raft group accordingly.
 */
export interface ReplicaRecord extends ReplicaAnnouncement {
  /** Identifies its data directory: a new one makes a new replica. */
  readonly id: string;
  /** The name of its node. */
  readonly name: string;
  readonly role: ReplicaRole;
  /** sha256 of the public key's SubjectPublicKeyInfo in DER, hex. */
  readonly publicKeyFingerprint: string;
  readonly joinedAtMs: number;
  /** The token of its join; empty for the first replica. */
  readonly joinedWith: string;
}

/** A replica of the same orchestrator, according to its verified certificate. */
export interface ReplicaPeer {
  readonly id: string;
  readonly name: string;
  readonly publicKeyPem: string;
  readonly publicKeyFingerprint: string;
}

export const replicaViewSchema = z.strictObject({
  id: z.string(),
  name: z.string(),
  url: z.string(),
  /** The observed role; null: it is not in the group yet. */
  role: z.nullable(z.enum(REPLICA_ROLES)),
  /** The desired role; null: it has to leave the group. */
  wanted: z.nullable(z.enum(REPLICA_ROLES)),
  leads: z.boolean(),
  /** Whether this is the replica that answers the request. */
  self: z.boolean(),
  /**
   * Whether the answering replica has a working connection to it; null: the log is in etcd, and the
   * replicas need no connections.
   */
  connected: z.nullable(z.boolean()),
  /** The name of the replica that passes this connection on. Undefined: it is direct. */
  relay: z.optional(z.string()),
  /** The number of log entries that it lacks; null: only the leader knows. */
  behind: z.nullable(z.int()),
});
export type ReplicaView = z.output<typeof replicaViewSchema>;

/** The group from the view of the answering replica, which does not need to be the leader. */
export const groupViewSchema = z.strictObject({
  leadership: z.enum(LEADERSHIP_MODES),
  term: z.int(),
  /** The name of the leader; null: none is known. */
  leader: z.nullable(z.string()),
  /** On demand: there is nothing to decide, so the group needs no leader. */
  paused: z.boolean(),
  /** Whether a quorum of the voters can be reached from the answering replica. */
  quorum: z.boolean(),
  commit: z.int(),
  replicas: z.array(replicaViewSchema),
});
export type GroupView = z.output<typeof groupViewSchema>;

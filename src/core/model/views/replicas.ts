/** The replicas of an orchestrator: their desired roles, and the observed state for users. */

import * as z from 'zod/mini';
import type { MemberKey, PresentedKey } from '../messages/membership.ts';
import { identifierSchema } from './identifier.ts';

/**
 * The roles of a replica. RODS (chapter 3) calls a voter a "candidate", and a learner a "replica".
 */
export const REPLICA_ROLES = ['voter', 'learner'] as const;
export type ReplicaRole = (typeof REPLICA_ROLES)[number];

/**
 * Parses the name of a replica role, also accepting the names that RODS uses. Returns null for an
 * unknown name.
 */
export function parseReplicaRole(name: string): ReplicaRole | null {
  if (name === 'candidate') return 'voter';
  if (name === 'replica') return 'learner';
  return REPLICA_ROLES.find((role) => role === name) ?? null;
}

/** Whether a leader is always elected, or only while there is something to decide (ADR 0011). */
export const LEADERSHIP_MODES = ['standing', 'on-demand'] as const;
export type LeadershipMode = (typeof LEADERSHIP_MODES)[number];

export interface ReplicaAnnouncement {
  /** The replica's address, in the form `https://host:port`. */
  readonly url: string;
  /** The version of the replica's program. Undefined until the replica announces it. */
  readonly software?: string | undefined;
  /** The replica's protocol version, announced together with `software`. */
  readonly protocol?: number | undefined;
  /** In a formed cluster: whether the replica has the CA key. */
  readonly holdsAuthority?: boolean | undefined;
}

/**
 * A desired replica. drivers/replica/membership-reconciler.ts changes the Raft group accordingly.
 */
export interface ReplicaRecord extends ReplicaAnnouncement, MemberKey {
  /** Identifies the replica's data directory. A new directory counts as a new replica. */
  readonly id: string;
  /** The name of the replica's node. */
  readonly name: string;
  readonly role: ReplicaRole;
  readonly joinedAtMs: number;
  /** The token with which the replica joined. Empty for the first replica. */
  readonly joinedWith: string;
}

/** A replica of the same orchestrator, according to its verified certificate. */
export interface ReplicaPeer extends PresentedKey {
  readonly id: string;
  readonly name: string;
  readonly publicKeyPem: string;
}

export const replicaViewSchema = z.strictObject({
  id: z.string(),
  name: identifierSchema,
  url: z.string(),
  /** The observed role, or null if the replica is not in the group yet. */
  role: z.nullable(z.enum(REPLICA_ROLES)),
  /** The desired role, or null if the replica has to leave the group. */
  wanted: z.nullable(z.enum(REPLICA_ROLES)),
  leads: z.boolean(),
  /** Whether this is the replica that answers the request. */
  self: z.boolean(),
  /**
   * Whether the responding replica has a working connection to this one. Null if the log is in
   * etcd, where replicas need no connections to each other.
   */
  connected: z.nullable(z.boolean()),
  /**
   * The names of the replicas that relay this connection, starting next to the responding replica.
   * Undefined for a direct connection.
   */
  relays: z.optional(z.array(z.string())),
  /**
   * How many log entries the replica is behind. Null unless the leader responds, because only the
   * leader knows.
   */
  behind: z.nullable(z.int()),
});
export type ReplicaView = z.output<typeof replicaViewSchema>;

/** The group as seen by the responding replica, which need not be the leader. */
export const groupViewSchema = z.strictObject({
  leadership: z.enum(LEADERSHIP_MODES),
  term: z.int(),
  /** The name of the leader, or null if none is known. */
  leader: z.nullable(z.string()),
  /** With leadership on demand: there is nothing to decide, so the group needs no leader. */
  paused: z.boolean(),
  /** Whether the responding replica can reach a quorum of the voters. */
  quorum: z.boolean(),
  commit: z.int(),
  replicas: z.array(replicaViewSchema),
});
export type GroupView = z.output<typeof groupViewSchema>;

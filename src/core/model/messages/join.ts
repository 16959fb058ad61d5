/**
 * The messages by which a child joins a parent and renews its certificate, over HTTPS:
 *
 *   GET  /v1/ca     the certificate authority. It needs no authentication: the child compares the
 *                   response with the fingerprint in its token.
 *   POST /v1/join   a certificate, for a token and a certificate request
 *   POST /v1/renew  a new certificate for the same key or its successor, over mutual TLS
 *
 * A replica of the orchestrator uses /v1/replicas/join and /v1/replicas/renew, and gets two
 * certificates. Both sides ignore unknown fields, because the other side may be newer.
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { isServerAddress } from '../../base/urls.ts';
import { protocolVersionSchema } from '../protocol-version.ts';
import { nameSchema } from '../spec/service.ts';
import { LEADERSHIP_MODES, REPLICA_ROLES } from '../views/replicas.ts';
import { CHILD_KINDS } from './membership.ts';

const pem = boundedString(limits.pemBytes).check(
  z.startsWith('-----BEGIN ', 'expected a PEM document'),
);
/** The maximum is the latest time that a `Date` can represent. */
const timeMs = z.number().check(z.minimum(0), z.maximum(8.64e15));

/** The CAs that rotations have replaced, oldest first. Each has signed the next in `crossPem`. */
export const formerCasSchema = z
  .array(z.object({ caPem: pem, crossPem: pem }))
  .check(maxItems(limits.rotations));

/** An orchestrator's current CA and its predecessors (ADR 0014). */
export interface CaHistory {
  readonly caPem: string;
  readonly formerCas?: z.output<typeof formerCasSchema> | undefined;
}

/** The signature of a member's former key over its new one (adapters/tls/key-ring.ts). */
const succession = z.optional(boundedString(256).check(z.regex(/^[\w.-]+$/)));

/**
 * One link in the chain of signatures from a cluster's CA to the CA that a user's token names (see
 * formats/endorsements.ts).
 */
const endorsementSchema = z.object({
  parentCaPem: pem,
  formerParentCas: z.optional(formerCasSchema),
  certificatePem: pem,
  signature: boundedString(limits.pemBytes),
});
export type Endorsement = z.output<typeof endorsementSchema>;

export const caResponseSchema = z.object({
  caPem: pem,
  formerCas: z.optional(formerCasSchema),
  nowMs: timeMs,
  /** Sent by a cluster: one endorsement for each level above it. */
  endorsements: z.optional(z.array(endorsementSchema).check(maxItems(limits.endorsements))),
});

export const joinRequestSchema = z.object({
  token: boundedString(256),
  name: nameSchema,
  kind: z.enum(CHILD_KINDS),
  csrPem: pem,
  /** The time on the child's clock. */
  nowMs: timeMs,
});
export type JoinRequest = z.output<typeof joinRequestSchema>;

export const joinResponseSchema = z.object({
  certificatePem: pem,
  caPem: pem,
  orchestratorName: boundedString(63),
  /**
   * The address of an external broker, `mqtts://host:port`. If absent, the parent's own broker is
   * used.
   */
  broker: z.optional(boundedString(512)),
  /** Whether the child is a free node, which waits in its parent's pool and is assigned no work. */
  isFree: z.optional(z.boolean()),
});
export type JoinResponse = z.output<typeof joinResponseSchema>;

const replicaUrl = boundedString(512).check(
  z.refine(isServerAddress, 'expected an address such as https://host:7443'),
);
const serverNames = z.array(boundedString(253)).check(maxItems(limits.certificateNames));

/** The join request of a new orchestrator replica. `id` identifies the replica's data directory. */
export const replicaJoinRequestSchema = z.object({
  token: boundedString(256),
  id: z.string().check(z.regex(/^[a-z0-9]{1,32}$/)),
  name: nameSchema,
  url: replicaUrl,
  role: z.enum(REPLICA_ROLES),
  /** Whether the replica's process also runs instances. */
  works: z.boolean(),
  protocol: z.optional(protocolVersionSchema),
  serverNames,
  csrPem: pem,
  nowMs: timeMs,
});
export type ReplicaJoinRequest = z.output<typeof replicaJoinRequestSchema>;

/** Two certificates for one key: for the replica, and for the node in the same process. */
export const issuedCertificatesSchema = z.object({ certificatePem: pem, nodeCertificatePem: pem });
export type IssuedCertificates = z.output<typeof issuedCertificatesSchema>;

export const replicaJoinResponseSchema = z.object({
  ...issuedCertificatesSchema.shape,
  orchestratorName: boundedString(63),
  broker: z.optional(boundedString(512)),
  leadership: z.enum(LEADERSHIP_MODES),
  protocol: z.optional(protocolVersionSchema),
  /** The name of the log in etcd. If absent, the replicas keep the log themselves. */
  log: z.optional(nameSchema),
  /** All replicas, including the new one. */
  group: z
    .array(
      z.object({
        id: boundedString(32),
        name: nameSchema,
        url: replicaUrl,
        role: z.enum(REPLICA_ROLES),
      }),
    )
    .check(maxItems(limits.orchestratorReplicas)),
});
export type ReplicaJoinResponse = z.output<typeof replicaJoinResponseSchema>;

const base64 = boundedString(64 * 1024).check(z.regex(/^[A-Za-z0-9+/]*={0,2}$/));
/** Secrets that only the owner of one key can decrypt (adapters/tls/sealing.ts). */
export const sealedSchema = z.object({
  /** The sender's temporary public key: SubjectPublicKeyInfo in DER. */
  from: base64,
  nonce: base64,
  tag: base64,
  content: base64,
});
export type SealedSecrets = z.output<typeof sealedSchema>;

export const replicaRenewRequestSchema = z.object({ csrPem: pem, serverNames, succession });
/** The identity with which a voter has joined its cluster's parent again, for the other voters. */
export const identityOfferSchema = z.object({
  formerKey: boundedString(64),
  sealed: z.string(),
  /** The revision of the authority's state in which the voter has missed its key. */
  revision: z.int(),
});
export type IdentityOffer = z.output<typeof identityOfferSchema>;
export const replicaMoveRequestSchema = z.object({
  url: replicaUrl,
  software: boundedString(limits.softwareLength),
  protocol: protocolVersionSchema,
  /** In a formed cluster: whether the replica has the CA key (see `ReplicaAnnouncement`). */
  holdsAuthority: z.optional(z.boolean()),
});

export const renewRequestSchema = z.object({ csrPem: pem, succession });
export const renewResponseSchema = z.object({
  certificatePem: pem,
  caPem: pem,
  formerCas: z.optional(formerCasSchema),
});
export type RenewResponse = z.output<typeof renewResponseSchema>;

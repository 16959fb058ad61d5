/** The tokens and children of an orchestrator, as it keeps them in its log. */
import type { TokenRole } from '../token.ts';

export const CHILD_KINDS = ['node', 'cluster'] as const;
export type ChildKind = (typeof CHILD_KINDS)[number];

/** The header of an uplink in which a child describes its machine (ADR 0015). */
export const MACHINE_HEADER = 'tendril-machine';

/** The authenticated sender of the request that has created a token (access/ends-with-issuer). */
export interface Issuer {
  /** The id of the sender's token. Undefined for a login with OpenID Connect. */
  readonly token?: string | undefined;
  /** Set if `token` belongs to an orchestrator above this one. */
  readonly isAbove?: true | undefined;
  /** The sender's user, if any, and the users that had issued ancestors which are gone. */
  readonly users: readonly { readonly name: string; readonly level: number }[];
}

/** A login token or a user that is gone. Sites need it for the tokens that it has issued there. */
export interface FormerIssuer {
  readonly kind: 'token' | 'user';
  readonly name: string;
  /** The token that has taken over its children. Without one, they end. */
  readonly heir?: string | undefined;
  /** The descendant that was used to revoke it, and that a further revocation of it ends. */
  readonly successor?: string | undefined;
}

export interface TokenRecord {
  readonly id: string;
  /** The SHA-256 hash of the token's secret, in hex. */
  readonly secretHash: string;
  readonly role: TokenRole;
  /** The user that the token belongs to, if its role is `user`. */
  readonly user?: string | undefined;
  /**
   * For a token with the role `user`: the public key with which clusters verify its site tokens.
   */
  readonly siteKey?: string | undefined;
  /** Undefined if the orchestrator itself, or version 0.1.0, has created the token. */
  readonly issuer?: Issuer | undefined;
  readonly createdAtMs: number;
  /** Null if the token does not expire. */
  readonly expiresAtMs: number | null;
  /** Set once the expiry no longer depends on the clock (access/expiry-is-final). */
  readonly isExpired?: true | undefined;
  /**
   * Disarms an enrolment token. Set by a restore, a compromise, or the revocation of a site that
   * may have it on its card (enrolment/serial-works-once).
   */
  readonly claimsNoSerial?: true | undefined;
  /** For the approval of a waiting machine: its enrolment token, and what has approved it. */
  readonly enrolment?: { readonly tokenId: string; readonly isBySerial: boolean } | undefined;
  /** How many more children can join with the token. Null means unlimited, as for user tokens. */
  readonly usesLeft: number | null;
  /** The only name under which a site, or an approved machine, can join with the token. */
  readonly name?: string | undefined;
  /** If set, only the owner of this key can use the token. */
  readonly publicKeyFingerprint?: string | undefined;
}

/** The key of a child or a replica, as the log records it. */
export interface MemberKey {
  /** The SHA-256 hash of the public key's DER-encoded SubjectPublicKeyInfo, in hex. */
  readonly publicKeyFingerprint: string;
  /**
   * The generation of the CA that the member has confirmed, the key by which open sessions know the
   * member, and its previous key. Undefined if the member joined under the current CA.
   */
  readonly rotation?:
    | { readonly generation: number; readonly firstKey: string; readonly formerKey: string }
    | undefined;
}

/** The key of a member that was revoked or removed. */
export interface EndedKey {
  /** A result of `keyIdOf`. */
  readonly id: string;
  /** Set for the last key of a site, whose end the orchestrators above learn of. */
  readonly site?: { readonly name: string; readonly isRevoked: boolean } | undefined;
}

/** The key in a certificate. */
export interface PresentedKey {
  readonly publicKeyFingerprint: string;
  /** The fingerprint of the key that has signed this one as its successor. */
  readonly formerKey?: string | undefined;
}

/** Whether the key is the recorded one, or a successor that the log does not know yet. */
export function isKeyOf(member: MemberKey | undefined, key: PresentedKey): boolean {
  return (
    !!member && [key.publicKeyFingerprint, key.formerKey].includes(member.publicKeyFingerprint)
  );
}

/** Identifies a member across rotations. */
export function firstKeyOf({ publicKeyFingerprint, rotation }: MemberKey): string {
  return rotation?.firstKey ?? publicKeyFingerprint;
}

/**
 * A child that has joined. It is identified by its key, so it remains the same member after its
 * certificate is renewed.
 */
export interface ChildRecord extends MemberKey {
  readonly name: string;
  readonly kind: ChildKind;
  readonly joinedAtMs: number;
  /**
   * The token with which the child last joined. A retry with the same token does not count as
   * another use.
   */
  readonly joinedWith: string;
  /** The child joined as a free node: it gets no work here, but may belong to a formed cluster. */
  readonly isFree?: true | undefined;
  /** The child gets nothing until an operator accepts a restore (restore/hold-until-accepted). */
  readonly isHeld?: true | undefined;
  /** The site has no key until a machine joins in its place (sites/revoked-opens-nothing). */
  readonly isRevoked?: true | undefined;
  /** The child was offline when the CA was distrusted, and is refused until it is approved. */
  readonly needsApproval?: true | undefined;
}

/** The other side of a connection, according to its verified certificate. */
export interface ChildPeer extends PresentedKey {
  readonly name: string;
  readonly kind: ChildKind;
  /** The SHA-256 hash of the DER-encoded certificate, in hex. */
  readonly certificateFingerprint: string;
}

/**
 * Whether the peer is a current member, with a matching child record. A valid certificate alone is
 * not enough, because it stays valid after its child has been removed.
 */
export function isMember(child: ChildRecord | undefined, peer: ChildPeer): child is ChildRecord {
  return matchesRecord(child, peer) && !child?.isHeld && !child?.needsApproval;
}

/** Like `isMember`, but also true for a child that is held or needs approval. */
export function matchesRecord(child: ChildRecord | undefined, peer: ChildPeer): boolean {
  return child?.name === peer.name && child.kind === peer.kind && isKeyOf(child, peer);
}

/** The short form of a member's key, as operators see it. */
export function keyIdOf({
  publicKeyFingerprint,
}: Pick<ChildRecord, 'publicKeyFingerprint'>): string {
  return publicKeyFingerprint.slice(0, 16);
}

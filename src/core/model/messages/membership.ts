/** The tokens and children of an orchestrator, as it keeps them in its log. */
import type { TokenRole } from '../token.ts';

export const CHILD_KINDS = ['node', 'cluster'] as const;
export type ChildKind = (typeof CHILD_KINDS)[number];

export interface TokenRecord {
  readonly id: string;
  /** sha256 of the secret, hex. */
  readonly secretHash: string;
  readonly role: TokenRole;
  /** With the role `user`. */
  readonly user?: string | undefined;
  /** With the role `user`: the public key with which clusters verify its site tokens. */
  readonly siteKey?: string | undefined;
  readonly createdAtMs: number;
  /** null: it does not expire. */
  readonly expiresAtMs: number | null;
  /** How many more children can join with it; null: any number, as for tokens of users. */
  readonly usesLeft: number | null;
  /** Only the owner of this key can use it. */
  readonly publicKeyFingerprint?: string | undefined;
}

/** A member. Its key identifies it, so it stays the same member with a renewed certificate. */
export interface ChildRecord {
  readonly name: string;
  readonly kind: ChildKind;
  /** sha256 of the public key's SubjectPublicKeyInfo in DER, hex. */
  readonly publicKeyFingerprint: string;
  readonly joinedAtMs: number;
  /** The token of its last join. A repeated request with the same token does not count as a use. */
  readonly joinedWith: string;
  /** It has joined as a free node: it gets no work here, but may belong to a formed cluster. */
  readonly isFree?: true | undefined;
}

/** The other side of a connection, according to its verified certificate. */
export interface ChildPeer {
  readonly name: string;
  readonly kind: ChildKind;
  readonly publicKeyFingerprint: string;
  /** sha256 of the certificate's DER, hex. */
  readonly certificateFingerprint: string;
}

/**
 * A valid certificate is not enough: it stays valid after its child was removed. The record of the
 * child must exist, too.
 */
export function isMember(child: ChildRecord | undefined, peer: ChildPeer): child is ChildRecord {
  return (
    child?.name === peer.name &&
    child.kind === peer.kind &&
    child.publicKeyFingerprint === peer.publicKeyFingerprint
  );
}

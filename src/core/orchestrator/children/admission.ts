/**
 * Decides who may join. `apply` makes the decision, so if two requests compete for the last use of
 * a token or for the same name, the first one in the log wins. The same checks run before the
 * proposal, so that guesses by unauthenticated clients never reach the disk.
 *
 * Invariants:
 *  - admission/atomic-token-use: The use of a token and the record of the new child are stored
 *    together or not at all.
 *  - admission/one-key-per-name: A name belongs to one key until the child is removed or revoked.
 *  - admission/idempotent-retry: A retry with the same key and token gets the same response, and
 *    does not count as another use, because the first response may have been lost.
 *  - admission/members-need-no-token: A member of the cluster's own formation joins without a
 *    token, with the key that the formation names (ADR 0048), unless the cluster or its home has
 *    removed that key (ADR 0016).
 *  - admission/ended-keys-stay-out: No token admits the key of a revoked or removed member, because
 *    a copy of its card would be admitted with it.
 */

import { isClockSet } from '../../base/clock-history.ts';
import { ok, type Result, refused } from '../../base/result.ts';
import type { ErrorCode } from '../../model/errors.ts';
import type { ChildKind, ChildRecord, TokenRecord } from '../../model/messages/membership.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { hasExpired, type TokenRole } from '../../model/token.ts';
import type { ReplicaRecord, ReplicaRole } from '../../model/views/replicas.ts';
import { hasKeyEnded, isRevokedByParent, isRevokedHere } from '../access/revocations.ts';
import { managedClusterOf } from '../state/queries.ts';
import type { OrchestratorState } from '../state/state.ts';

export interface AdmissionRequest {
  readonly tokenId: string;
  /** The sha256 of the token's secret, in hex. The secret itself is never stored. */
  readonly secretHash: string;
  readonly name: string;
  readonly kind: ChildKind;
  readonly publicKeyFingerprint: string;
  readonly nowMs: number;
}

/** The new records of the token and the child. */
export interface AdmissionResult {
  readonly token: TokenRecord;
  readonly child: ChildRecord;
}

export type TokenRefusal = Extract<ErrorCode, 'token_unknown' | 'token_expired'>;
export type AdmissionRefusal =
  TokenRefusal | Extract<ErrorCode, 'token_used_up' | 'wrong_role' | 'wrong_name' | 'name_taken'>;

const ROLES_OF_KIND: Readonly<Record<ChildKind, readonly TokenRole[]>> = {
  node: ['worker', 'free'],
  cluster: ['cluster'],
};

/**
 * Verifies a token's secret and expiry. A wrong secret gets the same error as an unknown id, so
 * that an unauthenticated client cannot find out which ids exist.
 */
export function checkToken<T extends Pick<TokenRecord, 'secretHash' | 'expiresAtMs' | 'isExpired'>>(
  token: T | undefined,
  secretHash: string,
  nowMs: number,
): Result<T, TokenRefusal> {
  if (token === undefined || !sameHash(token.secretHash, secretHash))
    return refused('token_unknown');
  if (hasExpired(token, nowMs)) return refused('token_expired');
  return ok(token);
}

/**
 * The time for checking a token's expiry. A boot in 1970 would revive every token whose expiry is
 * not recorded yet, so the last date in the log applies instead, except to tokens that were also
 * created in 1970.
 */
export function timeForToken(
  { lastDatedMs }: OrchestratorState,
  token: Pick<TokenRecord, 'expiresAtMs'> | undefined,
  nowMs: number,
): number {
  return !isClockSet(nowMs) && isClockSet(token?.expiresAtMs ?? 0) ? (lastDatedMs ?? nowMs) : nowMs;
}

/**
 * The token id sent by formation members, which need no token (admission/members-need-no-token).
 */
export const NO_TOKEN = '';

/**
 * Finds the token for the admission checks. A member of the formation gets a synthetic token that
 * is never stored.
 */
export function findToken(
  state: OrchestratorState,
  { name, tokenId }: Pick<AdmissionRequest, 'name' | 'tokenId'>,
): TokenRecord | undefined {
  if (tokenId !== NO_TOKEN) return state.tokens.get(tokenId);
  const member = managedClusterOf(state)?.members.find((one) => one.name === name);
  if (!member || isRevokedHere(state, member) || isRevokedByParent(state, member)) return undefined;
  const { isVoter, publicKeyFingerprint } = member;
  return {
    id: NO_TOKEN,
    secretHash: '',
    role: isVoter ? 'voter' : 'worker',
    publicKeyFingerprint,
    createdAtMs: 0,
    expiresAtMs: null,
    usesLeft: null,
  };
}

/** Checks admission/ended-keys-stay-out. `findToken` checks the members of a formation. */
export function presentsEndedKey(
  state: OrchestratorState,
  request: Extract<ClientRequest, { type: 'registerChild' | 'registerReplica' }>,
): boolean {
  const { refusesEndedKey = false, tokenId } = request;
  return refusesEndedKey && tokenId !== NO_TOKEN && hasKeyEnded(state, request);
}

/** Records the use of a token. */
export function storeToken(
  { tokens }: { readonly tokens: Map<string, TokenRecord> },
  token: TokenRecord,
): void {
  if (token.id !== NO_TOKEN) tokens.set(token.id, token);
}

function mayUse(token: TokenRecord, publicKeyFingerprint: string): boolean {
  return (token.publicKeyFingerprint ?? publicKeyFingerprint) === publicKeyFingerprint;
}

/**
 * Decides whether a node or cluster may join, and returns the records to store if so. `child` is
 * the existing record with the requested name, if any.
 */
export function admit(
  request: AdmissionRequest,
  token: TokenRecord | undefined,
  child: ChildRecord | undefined,
): Result<AdmissionResult, AdmissionRefusal> {
  const checked = checkToken(token, request.secretHash, request.nowMs);
  if (!checked.ok) return checked;
  const valid = checked.value;
  if (!mayUse(valid, request.publicKeyFingerprint)) return refused('token_unknown');
  const sameChild =
    child?.kind === request.kind && child.publicKeyFingerprint === request.publicKeyFingerprint;
  if (child !== undefined && sameChild && child.joinedWith === valid.id)
    return ok({ token: valid, child });
  if (valid.usesLeft === 0) return refused('token_used_up');
  if (!ROLES_OF_KIND[request.kind].includes(valid.role)) return refused('wrong_role');
  if ((valid.name ?? request.name) !== request.name) return refused('wrong_name');
  const isSuccessor = child?.isRevoked && valid.name === child.name;
  if (child !== undefined && !sameChild && !isSuccessor) return refused('name_taken');
  return ok({
    token: { ...valid, usesLeft: valid.usesLeft === null ? null : valid.usesLeft - 1 },
    child: {
      name: request.name,
      kind: request.kind,
      publicKeyFingerprint: request.publicKeyFingerprint,
      joinedAtMs: child && sameChild ? child.joinedAtMs : request.nowMs,
      joinedWith: valid.id,
      ...(valid.role === 'free' ? { isFree: true } : {}),
    },
  });
}

export interface ReplicaAdmissionRequest {
  readonly tokenId: string;
  readonly secretHash: string;
  readonly id: string;
  readonly name: string;
  readonly url: string;
  readonly role: ReplicaRole;
  readonly publicKeyFingerprint: string;
  readonly nowMs: number;
}

export interface ReplicaAdmission {
  readonly token: TokenRecord;
  readonly replica: ReplicaRecord;
  /** The node that runs in the replica's process. */
  readonly child: ChildRecord;
}

/**
 * Decides whether a replica may join. `replica` and `child` are the existing records with the
 * requested id or name, if any. A token for voters also admits learners.
 */
export function admitReplica(
  request: ReplicaAdmissionRequest,
  known: {
    readonly token: TokenRecord | undefined;
    readonly replica: ReplicaRecord | undefined;
    readonly child: ChildRecord | undefined;
  },
): Result<ReplicaAdmission, AdmissionRefusal> {
  const { id, name, url, role, publicKeyFingerprint, nowMs } = request;
  const checked = checkToken(known.token, request.secretHash, nowMs);
  if (!checked.ok) return checked;
  const token = checked.value;
  if (!mayUse(token, publicKeyFingerprint)) return refused('token_unknown');
  const child: ChildRecord = {
    name,
    kind: 'node',
    publicKeyFingerprint,
    joinedAtMs: known.child?.joinedAtMs ?? nowMs,
    joinedWith: token.id,
  };
  const { replica } = known;
  const isSame =
    replica?.id === id &&
    replica.name === name &&
    replica.publicKeyFingerprint === publicKeyFingerprint;
  if (replica !== undefined && isSame && replica.joinedWith === token.id)
    return ok({ token, replica, child });
  if (token.usesLeft === 0) return refused('token_used_up');
  if (token.role !== 'voter' && token.role !== role) return refused('wrong_role');
  // A member of a formed cluster that left for the pool and has come back has a new data directory,
  // so recognise it by its name and key.
  const hasReturned =
    token.id === NO_TOKEN &&
    replica?.name === name &&
    replica.publicKeyFingerprint === publicKeyFingerprint;
  const isOwnNode =
    known.child?.kind === 'node' && known.child.publicKeyFingerprint === publicKeyFingerprint;
  if (
    (replica !== undefined && !isSame && !hasReturned) ||
    (known.child !== undefined && !isOwnNode)
  )
    return refused('name_taken');
  return ok({
    token: { ...token, usesLeft: token.usesLeft === null ? null : token.usesLeft - 1 },
    replica: {
      id,
      name,
      url,
      role,
      publicKeyFingerprint,
      joinedAtMs: replica?.joinedAtMs ?? nowMs,
      joinedWith: token.id,
    },
    child,
  });
}

/** Compares in constant time, regardless of how much of the hashes matches. */
function sameHash(known: string, shown: string): boolean {
  if (known.length !== shown.length) return false;
  let difference = 0;
  for (let i = 0; i < known.length; i++) difference |= known.charCodeAt(i) ^ shown.charCodeAt(i);
  return difference === 0;
}

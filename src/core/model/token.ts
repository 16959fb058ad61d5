/**
 * Tokens, with which nodes join and users log in:
 *
 *   tdl1.<sha256 of the CA certificate, hex>.<id>.<secret>
 *
 * The hash lets a client verify the orchestrator before it sends the secret. The id is public, and
 * identifies the token's record in the log. The record has only a hash of the secret. The secret
 * has 256 random bits, so it needs no slow password hash.
 */
import { assert } from '../base/assert.ts';
import type { TokenId } from '../base/ids.ts';
import { ok, type Result, refused } from '../base/result.ts';

/**
 * The roles that a token can have. A token with the role `user` gets its permissions from its
 * user's role bindings.
 */
export const TOKEN_ROLES = [
  'worker',
  'free',
  'cluster',
  'enrol',
  'voter',
  'learner',
  'admin',
  'viewer',
  'user',
] as const;
export type TokenRole = (typeof TOKEN_ROLES)[number];

export interface Token {
  /** The sha256 of the CA certificate in DER, 64 hex digits. */
  readonly caFingerprint: string;
  readonly id: TokenId;
  /**
   * The token's secret: 32 random bytes in base64url or, in a site token, a 64-byte signature (ADR
   * 0016).
   */
  readonly secret: string;
}

const SIGNATURE_LENGTH = 86;
const TOKEN_PATTERN = /^tdl1\.([0-9a-f]{64})\.([a-z0-9]{4,32})\.([\w-]{43}|[\w-]{86})$/;

export function formatToken(token: Token): string {
  const text = `tdl1.${token.caFingerprint}.${token.id}.${token.secret}`;
  assert(TOKEN_PATTERN.test(text), 'a token is made of a hash, an id and a secret');
  return text;
}

export const USER_TOKEN_PREFIX = 'u';
const LEARNER_TOKEN_PREFIX = 'r';

/** What precedes the hex digits of a token's id, and tells a client who may see the token. */
export function idPrefixOfToken(role: TokenRole): string {
  if (role === 'learner') return LEARNER_TOKEN_PREFIX;
  return role === 'user' ? USER_TOKEN_PREFIX : '';
}

/** Whether the token admits only a learner, and may therefore be sent to one (ADR 0014). */
export function isTokenOfLearner(text: string): boolean {
  const token = parseToken(text);
  return token.ok && token.value.id.startsWith(LEARNER_TOKEN_PREFIX);
}

/** Whether the token belongs to a user. Only such a token gives access to the clusters below. */
export function isTokenOfUser(text: string): boolean {
  const token = parseToken(text);
  return token.ok && token.value.id.startsWith(USER_TOKEN_PREFIX);
}

/** Whether the token was derived from a user's token for a single cluster. */
export function isSiteToken(text: string): boolean {
  const token = parseToken(text);
  return token.ok && token.value.secret.length === SIGNATURE_LENGTH;
}

export function hasExpired(
  token: { readonly expiresAtMs: number | null; readonly isExpired?: true | undefined },
  nowMs: number,
): boolean {
  if (token.isExpired) return true;
  return token.expiresAtMs !== null && nowMs >= token.expiresAtMs;
}

/** Parses a token, ignoring any surrounding whitespace that copying and pasting may have added. */
export function parseToken(text: string): Result<Token, 'token_malformed'> {
  const [, caFingerprint, id, secret] = TOKEN_PATTERN.exec(text.trim()) ?? [];
  if (caFingerprint === undefined || id === undefined || secret === undefined)
    return refused('token_malformed');
  return ok({ caFingerprint, id: id as TokenId, secret });
}

/** Creates and hashes the secrets of tokens, and identifies callers of the API by them. */
import { createHash, randomBytes } from 'node:crypto';
import type { TokenId } from '../../core/base/ids.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { ErrorCode } from '../../core/model/errors.ts';
import type { TokenRecord } from '../../core/model/membership.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import { formatToken, parseToken, type UserRole } from '../../core/model/token.ts';
import { checkToken } from '../../core/orchestrator/admission.ts';

export interface GeneratedToken {
  /** The only copy, for the user who has requested the token. */
  readonly text: string;
  readonly id: string;
  readonly secretHash: string;
}

export function makeToken(caFingerprint: string): GeneratedToken {
  const id = randomBytes(5).toString('hex');
  const secret = randomBytes(32).toString('base64url');
  return {
    text: formatToken({ caFingerprint, id: id as TokenId, secret }),
    id,
    secretHash: hashSecret(secret),
  };
}

export function hashSecret(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

/** Returns the rights of a bearer token. Tokens for joining are `forbidden` at the API. */
export function authenticate(
  tokenText: string,
  findToken: (id: string) => TokenRecord | undefined,
  nowMs: number,
): Result<{ readonly id: string; readonly role: UserRole }, RequestRefusal> {
  const parsed = parseToken(tokenText);
  if (!parsed.ok) return refuse(parsed.error);
  const checked = checkToken(findToken(parsed.value.id), hashSecret(parsed.value.secret), nowMs);
  if (!checked.ok) return refuse(checked.error);
  const { id, role } = checked.value;
  return role === 'admin' || role === 'viewer'
    ? ok({ id, role })
    : refuse('forbidden', `a token of role ${role} is for joining only`);
}

function refuse(code: ErrorCode, what = '') {
  return refused<RequestRefusal>({ code, what, details: [] });
}

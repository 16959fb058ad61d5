/** Checks that are the same for joining children and joining replicas. */

import * as z from 'zod/mini';
import { CLOCK_SKEW_MAX_MS } from '../../core/base/clock-history.ts';
import type { Result } from '../../core/base/result.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import {
  isKeyOf,
  type MemberKey,
  type PresentedKey,
  type TokenRecord,
} from '../../core/model/messages/membership.ts';
import { parseToken } from '../../core/model/token.ts';
import type { TokenUse } from '../../core/model/views/views.ts';
import { isLoginToken } from '../../core/orchestrator/access/end-tokens.ts';
import { checkToken, NO_TOKEN, timeForToken } from '../../core/orchestrator/children/admission.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { TokenUses } from './token-uses.ts';

/** Parses a request body with `schema`. Throws `invalid_request` if it does not match. */
export function parseBody<T extends z.core.$ZodType>(schema: T, body: unknown): z.output<T> {
  const parsed = z.safeParse(schema, body);
  if (parsed.success) return parsed.data;
  const details = parsed.error.issues.map(({ path, message }) => ({
    field: path.join('.'),
    message,
  }));
  throw new CodedError('invalid_request', '', details);
}

/** Returns the value, or throws the error. */
export function unwrap<T>(result: Result<T, ErrorCode>, name = ''): T {
  if (!result.ok) throw new CodedError(result.error, result.error === 'name_taken' ? name : '');
  return result.value;
}

/** Throws `clock_skew` if the clock of the joining node differs too much. */
export function checkClocks(name: string, nodeMs: number, ownMs: number): void {
  if (Math.abs(nodeMs - ownMs) > CLOCK_SKEW_MAX_MS)
    throw new CodedError(
      'clock_skew',
      `the time on ${name} is ${timeText(nodeMs)}, but the orchestrator's is ${timeText(ownMs)}`,
    );
}

/**
 * Extracts the id and the hash of the secret from a token. For joins without a token, see
 * admission/members-need-no-token in admission.ts.
 */
export function readCredentials(
  tokenText: string,
  hashSecret: (secret: string) => string,
): { readonly tokenId: string; readonly secretHash: string } {
  if (tokenText === '') return { tokenId: NO_TOKEN, secretHash: '' };
  const { id, secret } = unwrap(parseToken(tokenText));
  return { tokenId: id, secretHash: hashSecret(secret) };
}

/** Verifies the token of a machine before it joins, and records the use. Throws if invalid. */
export function authenticateMachine(
  core: Pick<Orchestrator, 'local' | 'state'>,
  tokenText: string,
  use: TokenUse,
): TokenRecord {
  const { state } = core;
  const { secretHash, tokenId } = readCredentials(tokenText, (secret) => state.hash(secret));
  const stored = state.tokens.get(tokenId);
  const token = unwrap(checkToken(stored, secretHash, timeForToken(state, stored, use.atMs)));
  if (isLoginToken(token)) throw new CodedError('wrong_role', 'it is a login token');
  if (token.usesLeft === 0) throw new CodedError('token_used_up');
  core.local(TokenUses).add(tokenId, use);
  return token;
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

/**
 * Throws unless a renewal is for a key that the log will accept: the recorded one, or its
 * successor (rotation/never-locked-out).
 */
export function checkRenewedKey(record: MemberKey | undefined, key: PresentedKey): void {
  if (!isKeyOf(record, key))
    throw new CodedError(
      'invalid_request',
      "the key in the certificate request does not match the member's key",
    );
}

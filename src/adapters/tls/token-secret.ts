/** Creates and hashes the secrets of tokens. */
import { createHash, randomBytes } from 'node:crypto';
import type { TokenId } from '../../core/base/ids.ts';
import { formatToken, USER_TOKEN_PREFIX } from '../../core/model/token.ts';
import { siteKeyOf } from '../../formats/site-tokens.ts';

export interface GeneratedToken {
  /** The only copy of the token, for the user who requested it. */
  readonly text: string;
  readonly id: string;
  readonly secretHash: string;
  readonly siteKey?: string | undefined;
}

export function makeToken(caFingerprint: string, idPrefix = ''): GeneratedToken {
  const id = `${idPrefix}${randomBytes(5).toString('hex')}`;
  const secret = randomBytes(32).toString('base64url');
  return {
    text: formatToken({ caFingerprint, id: id as TokenId, secret }),
    id,
    secretHash: hashSecret(secret),
    siteKey: idPrefix === USER_TOKEN_PREFIX ? siteKeyOf(secret) : undefined,
  };
}

export function hashSecret(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

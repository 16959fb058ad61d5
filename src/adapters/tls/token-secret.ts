/** Creates and hashes the secrets of tokens. */
import { createHash, randomBytes } from 'node:crypto';
import type { TokenId } from '../../core/base/ids.ts';
import { formatToken } from '../../core/model/token.ts';

export interface GeneratedToken {
  /** The only copy, for the user who has requested the token. */
  readonly text: string;
  readonly id: string;
  readonly secretHash: string;
}

export function makeToken(caFingerprint: string, idPrefix = ''): GeneratedToken {
  const id = `${idPrefix}${randomBytes(5).toString('hex')}`;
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

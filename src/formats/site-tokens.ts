/**
 * Tokens that are valid at one cluster only (ADR 0016). The secret of a user's token is also the
 * seed of an Ed25519 key. Clusters get the public key. A site token has the CA of one cluster in
 * place of the issuer's, and a signature of that CA's fingerprint in place of the secret.
 *
 *  - site-token/reveals-no-token: A site token reveals neither the user's token nor a token for
 *    another orchestrator.
 */
import { createHash, createPrivateKey, createPublicKey, sign, verify } from 'node:crypto';
import { formatToken, type Token } from '../core/model/token.ts';

/** What precedes the seed of an Ed25519 key in PKCS #8 (RFC 8410). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/** The key with which clusters verify the site tokens of this secret: 32 bytes, base64url. */
export function siteKeyOf(secret: string): string {
  return String(createPublicKey(privateKeyOf(secret)).export({ format: 'jwk' }).x);
}

/**
 * Derives, from a user's token, a site token that only the cluster with `caFingerprint` accepts.
 */
export function deriveSiteToken({ id, secret }: Token, caFingerprint: string): string {
  const signature = sign(null, signedBytes(id, caFingerprint), privateKeyOf(secret));
  return formatToken({ caFingerprint, id, secret: signature.toString('base64url') });
}

/**
 * Checks a site token's signature. `caFingerprint` must be the verifying cluster's own, because the
 * fingerprint in the token is untrusted.
 */
export function verifySiteToken(token: Token, siteKey: string, caFingerprint: string): boolean {
  try {
    const key = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x: siteKey } });
    const signature = Buffer.from(token.secret, 'base64url');
    return verify(null, signedBytes(token.id, caFingerprint), key, signature);
  } catch {
    return false; // the parent has sent a malformed key
  }
}

/**
 * Derives the Ed25519 private key from a token's secret. The prefix makes the seed differ from the
 * secret's hash, which is stored in the log.
 */
function privateKeyOf(secret: string) {
  const seed = createHash('sha256').update(`tendril site key\n${secret}`).digest();
  const key = Buffer.concat([PKCS8_PREFIX, seed]);
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

function signedBytes(id: string, caFingerprint: string): Buffer {
  return Buffer.from(`tendril site token\n${id}\n${caFingerprint}`);
}

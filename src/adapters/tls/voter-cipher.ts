/**
 * Encrypts the secrets of services for the log, with a key that the voters of an orchestrator
 * share. The key is derived by HKDF (RFC 5869) from the authority's key, which only voters hold.
 */
import { createHmac, createPrivateKey, hkdfSync } from 'node:crypto';
import { CodedError } from '../../core/model/errors.ts';
import type { GossipKeySource, SecretCipher } from '../../core/model/spec/secrets.ts';
import { decryptText, encryptText, KEY_BYTES, NONCE_BYTES, TAG_BYTES } from './aes-gcm.ts';

/**
 * Half the length of a SHA-256 hash is enough, because the digest only has to tell different values
 * apart.
 */
const DIGEST_BYTES = 16;

export class VoterCipher implements SecretCipher, GossipKeySource {
  readonly #sealingKey: Buffer;
  readonly #digestKey: Buffer;
  readonly #gossipKey: Buffer;
  readonly #backupKey: Buffer;

  constructor(caKeyPem: string) {
    const { d: secret = '' } = createPrivateKey(caKeyPem).export({ format: 'jwk' });
    const derive = (purpose: string) => deriveKey(Buffer.from(secret, 'base64url'), purpose);
    this.#sealingKey = derive('tendril service secrets 1');
    this.#digestKey = derive('tendril secret digests 1');
    this.#gossipKey = derive('tendril gossip 1');
    this.#backupKey = derive('tendril backup keys 1');
  }

  seal(text: string): string {
    const { nonce, tag, content } = encryptText(text, this.#sealingKey);
    return Buffer.concat([nonce, tag, content]).toString('base64');
  }

  open(sealed: string): string {
    const bytes = Buffer.from(sealed, 'base64');
    const start = NONCE_BYTES + TAG_BYTES;
    try {
      const encrypted = {
        nonce: bytes.subarray(0, NONCE_BYTES),
        tag: bytes.subarray(NONCE_BYTES, start),
        content: bytes.subarray(start),
      };
      return decryptText(encrypted, this.#sealingKey);
    } catch (cause) {
      throw new CodedError(
        'conflict',
        'a secret was sealed under a different CA; apply it again',
        [],
        cause,
      );
    }
  }

  digest(text: string): string {
    const digest = createHmac('sha256', this.#digestKey).update(text).digest();
    return digest.subarray(0, DIGEST_BYTES).toString('base64');
  }

  /** The backup key of the site with this path, in hex. The orchestrator's own path is empty. */
  backupKey(site: string): string {
    return deriveKey(this.#backupKey, `site ${site}`).toString('hex');
  }

  gossipKey(number: number): string {
    return deriveKey(this.#gossipKey, `key ${number}`).toString('base64');
  }
}

function deriveKey(secret: Buffer, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', purpose, KEY_BYTES));
}

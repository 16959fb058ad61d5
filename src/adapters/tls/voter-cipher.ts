/**
 * Encrypts the secrets of services for the log, with a key that the voters of an orchestrator
 * share. The key is derived by HKDF (RFC 5869) from the authority's key, which only voters hold.
 */

import { createHmac, createPrivateKey, hkdfSync, type KeyObject } from 'node:crypto';
import { must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { GossipKeySource, SecretCipher } from '../../core/model/spec/secrets.ts';
import { createValueKey, formatPublicKey, ValueDecrypter } from '../../formats/encrypted-values.ts';
import { decryptText, encryptText, KEY_BYTES, NONCE_BYTES, TAG_BYTES } from './aes-gcm.ts';
import { keysOf, openWithAny } from './key-ring.ts';

/**
 * Half the length of a SHA-256 hash is enough, because the digest only has to tell different values
 * apart.
 */
const DIGEST_BYTES = 16;

export class VoterCipher implements SecretCipher, GossipKeySource {
  readonly #sealingKey: Buffer;
  /** The current sealing key and the former ones. */
  readonly #openingKeys: readonly Buffer[];
  /** The keys for the values that users have encrypted, the current one first. */
  readonly #valueKeys: readonly KeyObject[];
  readonly #decrypter: ValueDecrypter;
  readonly #digestKey: Buffer;
  readonly #gossipKey: Buffer;
  readonly #backupKey: Buffer;

  constructor(caKeyPem: string) {
    const ring = keysOf(caKeyPem);
    const sealingKeyOf = (pem: string) => deriveKey(secretOf(pem), 'tendril service secrets 1');
    this.#sealingKey = sealingKeyOf(caKeyPem);
    this.#openingKeys = ring.map(sealingKeyOf);
    this.#valueKeys = ring.map((pem) =>
      createValueKey(deriveKey(secretOf(pem), 'tendril encrypted values 1')),
    );
    this.#decrypter = new ValueDecrypter(this.#valueKeys);
    // The other keys outlast rotations (ADR 0014).
    const first = secretOf(ring.at(-1) ?? caKeyPem);
    const derive = (purpose: string) => deriveKey(first, purpose);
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
      return openWithAny(this.#openingKeys, (key) => decryptText(encrypted, key));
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

  /** The key for `tendril secret encrypt`. */
  get publicKey(): string {
    return formatPublicKey(must(this.#valueKeys[0], 'a key'));
  }

  decrypt(secret: string, value: string): string {
    return this.#decrypter.decrypt(secret, value);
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

function secretOf(keyPem: string): Buffer {
  return Buffer.from(createPrivateKey(keyPem).export({ format: 'jwk' }).d ?? '', 'base64url');
}

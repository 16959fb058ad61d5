/**
 * Encrypts a secret for one key: ECIES with a new ECDH key on P-256 (SEC 1, section 5.1), HKDF with
 * SHA-256 (RFC 5869) and AES-256-GCM. The secrets of an orchestrator are sent and stored in this
 * form.
 */

import {
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
} from 'node:crypto';
import { CodedError } from '../../core/model/errors.ts';
import type { SealedSecrets } from '../../core/model/messages/join.ts';
import { decryptText, encryptText, KEY_BYTES } from './aes-gcm.ts';
import { keysOf, openWithAny } from './key-ring.ts';

const PURPOSE = 'tendril sealed secret 1';

/** Encrypts `text` for the owner of `keyPem`, which may be the receiver's public or private key. */
export function sealFor(keyPem: string, text: string): SealedSecrets {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const from = publicKey.export({ type: 'spki', format: 'der' });
  const secret = diffieHellman({ privateKey, publicKey: createPublicKey(keyPem) });
  return encrypt(text, deriveKey(secret, from), from);
}

/** Encrypts `text` with `key`. `from` is the sender's public key, from which `key` was derived. */
export function encrypt(text: string, key: Buffer, from: Buffer): SealedSecrets {
  const { nonce, tag, content } = encryptText(text, key);
  return {
    from: from.toString('base64'),
    nonce: nonce.toString('base64'),
    tag: tag.toString('base64'),
    content: content.toString('base64'),
  };
}

/**
 * Decrypts a sealed secret. Throws `data_dir_corrupt` if it was encrypted for a different key or
 * has been modified.
 */
export function openSealed(keyPem: string, sealed: SealedSecrets): string {
  try {
    const from = Buffer.from(sealed.from, 'base64');
    const publicKey = createPublicKey({ key: from, type: 'spki', format: 'der' });
    const encrypted = {
      nonce: Buffer.from(sealed.nonce, 'base64'),
      tag: Buffer.from(sealed.tag, 'base64'),
      content: Buffer.from(sealed.content, 'base64'),
    };
    return openWithAny(keysOf(keyPem), (key) => {
      const secret = diffieHellman({ privateKey: createPrivateKey(key), publicKey });
      return decryptText(encrypted, deriveKey(secret, from));
    });
  } catch (cause) {
    throw new CodedError(
      'data_dir_corrupt',
      "this replica's key cannot decrypt the data sealed for it",
      [],
      cause,
    );
  }
}

/**
 * Derives the AES key from the ECDH secret. The sender's public key `from` is mixed in, so that no
 * other public key yields the same AES key.
 */
export function deriveKey(secret: Buffer, from: Buffer): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, from, PURPOSE, KEY_BYTES));
}

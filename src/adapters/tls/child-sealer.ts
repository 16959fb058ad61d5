/**
 * Encrypts the secrets of services for nodes and clusters, as sealing.ts does. It is optimised for
 * an orchestrator with a thousand children: one new key pair serves all of them, each child's key
 * is derived once, and public keys are not parsed.
 */
import { createECDH, createHash, createPublicKey } from 'node:crypto';
import { CodedError } from '../../core/model/errors.ts';
import { deriveKey, encrypt, openSealed } from './sealing.ts';

/** A SubjectPublicKeyInfo of a key on P-256 begins with this. The uncompressed point follows. */
const HEADER = Buffer.from('3059301306072a8648ce3d020106082a8648ce3d030107034200', 'hex');

export class ChildSealer {
  readonly #keys = createECDH('prime256v1');
  readonly #from = Buffer.concat([HEADER, this.#keys.generateKeys()]);

  /**
   * Returns a function that seals strings for the child, each as one line. `publicKey` is the key
   * that the child announces. Throws if it does not match `fingerprint`, because an external broker
   * could have replaced it. Pass null if the child's own TLS connection has carried the key.
   */
  createSeal(publicKey: string, fingerprint: string | undefined | null): (text: string) => string {
    const bytes = Buffer.from(publicKey, 'base64');
    if (fingerprint !== null && createHash('sha256').update(bytes).digest('hex') !== fingerprint)
      throw new CodedError('conflict', 'the child did not present the key that it joined with');
    const point = bytes.subarray(HEADER.length);
    const key = deriveKey(this.#keys.computeSecret(point), this.#from);
    return (text) => {
      const { from, nonce, tag, content } = encrypt(text, key, this.#from);
      return [from, nonce, tag, content].join('.');
    };
  }
}

/** Decrypts a string that a `ChildSealer` has sealed. Throws the same errors as `openSealed`. */
export function openText(keyPem: string, sealed: string): string {
  const [from = '', nonce = '', tag = '', content = ''] = sealed.split('.');
  return openSealed(keyPem, { from, nonce, tag, content });
}

/** The public key that a child announces: SubjectPublicKeyInfo in DER, in base64. */
export function publicKeyOf(keyPem: string): string {
  return createPublicKey(keyPem).export({ type: 'spki', format: 'der' }).toString('base64');
}

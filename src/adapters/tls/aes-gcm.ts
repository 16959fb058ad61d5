/** AES-256-GCM with a random nonce (NIST SP 800-38D). */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';

const CIPHER = 'aes-256-gcm';
export const KEY_BYTES = 32;
export const NONCE_BYTES = 12;
export const TAG_BYTES = 16;

export interface EncryptedText {
  readonly nonce: Buffer;
  readonly tag: Buffer;
  readonly content: Buffer;
}

export function encryptText(text: string, key: Buffer): EncryptedText {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce);
  const content = Buffer.concat([cipher.update(text, 'utf8'), cipher.final()]);
  return { nonce, tag: cipher.getAuthTag(), content };
}

/** Decrypts a string. Throws if it was encrypted with a different key or has been modified. */
export function decryptText({ nonce, tag, content }: EncryptedText, key: Buffer): string {
  const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES });
  decipher.setAuthTag(tag);
  return Buffer.concat([decipher.update(content), decipher.final()]).toString('utf8');
}

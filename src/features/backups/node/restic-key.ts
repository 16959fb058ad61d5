/**
 * Writes the key file of a restic repository, in the format of restic's design document ("Keys,
 * Encryption and MAC"). restic's own key files stretch the password for half a second, in 60 MB, at
 * every start. That protects a password that a person has chosen. Ours are 256 random bits, and the
 * time would pass while a database is frozen.
 */
import { createCipheriv, createHash, randomBytes, scryptSync } from 'node:crypto';
import { poly1305 } from '@noble/ciphers/_poly1305.js';

const SCRYPT = { N: 1024, r: 8, p: 1 } as const;

/** `masterKey` is the output of `restic cat masterkey`. The file belongs in the folder `keys`. */
export function createKeyFile(masterKey: string, password: string) {
  const [salt, nonce] = [randomBytes(64), randomBytes(16)];
  const keys = scryptSync(password, salt, 64, SCRYPT);
  const encrypted = createCipheriv('aes-256-ctr', keys.subarray(0, 32), nonce).update(masterKey);
  const mask = createCipheriv('aes-128-ecb', keys.subarray(32, 48), null).update(nonce);
  const mac = poly1305(encrypted, Buffer.concat([keys.subarray(48), mask]));
  const text = JSON.stringify({
    kdf: 'scrypt',
    ...SCRYPT,
    salt: salt.toString('base64'),
    data: Buffer.concat([nonce, encrypted, mac]).toString('base64'),
  });
  return { name: createHash('sha256').update(text).digest('hex'), text };
}

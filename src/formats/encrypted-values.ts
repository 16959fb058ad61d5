/**
 * Values that users encrypt for an orchestrator (ADR 0028): X25519 with a new key for each value
 * (RFC 7748), HKDF with SHA-256 (RFC 5869) and AES-256-GCM. The text is `tendril-encrypted(...)`
 * around the new public key, the tag and the ciphertext, in base64url.
 *
 *  - git/values-have-owners: A value that was encrypted for `shop` is decrypted only for the
 *    secrets `shop` and `shop-*` of the same namespace.
 */
import {
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { limits } from '../core/base/limits/limits.ts';
import { namespaceOf, shortName } from '../core/base/namespaces.ts';
import { CodedError } from '../core/model/errors.ts';
import { ENCRYPTED_VALUE_START } from '../core/model/spec/secrets.ts';

const KEY_PREFIX = 'tendril-key-';
const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const TAG_BYTES = 16;
/** Each AES key encrypts one value, so a fixed nonce is safe. */
const NONCE = Buffer.alloc(12);
/** What precedes an X25519 key in PKCS #8 (RFC 8410, section 7). */
const PKCS8_HEADER = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** `secret` is 32 random bytes. */
export function createValueKey(secret: Buffer): KeyObject {
  return createPrivateKey({
    key: Buffer.concat([PKCS8_HEADER, secret]),
    format: 'der',
    type: 'pkcs8',
  });
}

export function formatPublicKey(privateKey: KeyObject): string {
  return KEY_PREFIX + publicBytesOf(privateKey).toString('base64url');
}

/** `owner` is the full name of an application or a secret. */
export function encryptValue(publicKey: string, owner: string, value: string): string {
  const to = Buffer.from(publicKey.slice(KEY_PREFIX.length), 'base64url');
  if (!publicKey.startsWith(KEY_PREFIX) || to.length !== KEY_BYTES)
    throw new CodedError('invalid_request', 'expected the output of tendril secret public-key');
  const key = createValueKey(randomBytes(KEY_BYTES));
  const from = publicBytesOf(key);
  const cipher = createCipheriv(CIPHER, deriveKey(key, to, [from, to]), NONCE);
  const content = [cipher.update(`${owner}\0${value}`), cipher.final()];
  const bytes = Buffer.concat([from, cipher.getAuthTag(), ...content]);
  return `${ENCRYPTED_VALUE_START}${bytes.toString('base64url')})`;
}

export class ValueDecrypter {
  readonly #keys: readonly KeyObject[];
  /** What was decrypted since the event loop last ran, by its ciphertext. */
  readonly #recent = new Map<string, string | undefined>();

  constructor(keys: readonly KeyObject[]) {
    this.#keys = keys;
  }

  /** Replaces each encrypted part of a value of this secret. Throws a CodedError. */
  decrypt(secret: string, text: string): string {
    const [start = '', ...parts] = text.split(ENCRYPTED_VALUE_START);
    const refusal = (problem: string) =>
      new CodedError(
        'invalid_manifest',
        `a value of the secret ${secret} ${problem}; encrypt it again with tendril secret encrypt`,
      );
    const decrypted = parts.map((part) => {
      const end = part.indexOf(')');
      const encoded = part.slice(0, Math.max(end, 0));
      const [owner = '', value] = this.#decryptOnce(encoded)?.split('\0') ?? [];
      if (value === undefined)
        throw refusal('is damaged, or was encrypted for another orchestrator');
      const isOwn = `${shortName(secret)}-`.startsWith(`${shortName(owner)}-`);
      if (!isOwn || namespaceOf(owner) !== namespaceOf(secret))
        throw refusal('was encrypted for another name or namespace');
      const rest = part.slice(end + 1);
      // A file with only the output of `secret encrypt` ends with a line break.
      return start === '' && parts.length === 1 && rest.trim() === '' ? value : value + rest;
    });
    return start + decrypted.join('');
  }

  /** The limit is not checked on manifests, because Compose variables can assemble more values. */
  #decryptOnce(encoded: string): string | undefined {
    const recent = this.#recent;
    if (recent.has(encoded)) return recent.get(encoded);
    if (recent.size >= limits.encryptedValues)
      throw new CodedError(
        'limit_reached',
        `at most ${limits.encryptedValues} encrypted values can be applied at once; apply some secrets separately`,
      );
    // This runs after all pending promise callbacks, and before the I/O of another request.
    if (recent.size === 0) queueMicrotask(() => process.nextTick(() => recent.clear()));
    recent.set(encoded, decrypt(this.#keys, Buffer.from(encoded, 'base64url')));
    return recent.get(encoded);
  }
}

function decrypt(keys: readonly KeyObject[], bytes: Buffer): string | undefined {
  const from = bytes.subarray(0, KEY_BYTES);
  for (const key of keys)
    try {
      const derived = deriveKey(key, from, [from, publicBytesOf(key)]);
      const decipher = createDecipheriv(CIPHER, derived, NONCE, { authTagLength: TAG_BYTES });
      decipher.setAuthTag(bytes.subarray(KEY_BYTES, KEY_BYTES + TAG_BYTES));
      const content = decipher.update(bytes.subarray(KEY_BYTES + TAG_BYTES));
      return Buffer.concat([content, decipher.final()]).toString();
    } catch {
      // The value may be from before a rotation.
    }
  return undefined;
}

function deriveKey(privateKey: KeyObject, other: Buffer, salt: readonly Buffer[]): Buffer {
  const key = { kty: 'OKP', crv: 'X25519', x: other.toString('base64url') };
  const shared = diffieHellman({ privateKey, publicKey: createPublicKey({ key, format: 'jwk' }) });
  return Buffer.from(
    hkdfSync('sha256', shared, Buffer.concat(salt), 'tendril encrypted value 1', KEY_BYTES),
  );
}

function publicBytesOf(privateKey: KeyObject): Buffer {
  return Buffer.from(privateKey.export({ format: 'jwk' }).x ?? '', 'base64url');
}

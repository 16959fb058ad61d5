/**
 * A key file has the current key first, followed by the keys that rotations have replaced. OpenSSL
 * reads only the first. The others still open what was sealed to them (ADR 0014).
 */
import { createPublicKey, type KeyObject, sign, verify, type X509Certificate } from 'node:crypto';
import type { PresentedKey } from '../../core/model/messages/membership.ts';
import { keyTypeOf } from '../../formats/public-keys.ts';
import { makeKey } from './certificate-request.ts';
import { publicKeyFingerprint } from './fingerprint.ts';

const SPKI = { type: 'spki', format: 'der' } as const;

/** Returns the keys in a key file, newest first. */
export function keysOf(ringPem: string): string[] {
  return ringPem.split(/(?=-----BEGIN )/);
}

export async function addKey(ringPem: string): Promise<string> {
  return (await makeKey()) + ringPem;
}

/** Returns the result for the first key with which `open` does not throw. */
export function openWithAny<Key, T>(keys: readonly Key[], open: (key: Key) => T): T {
  let failure: unknown;
  for (const key of keys) {
    try {
      return open(key);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/** The former public key and its signature of the current key. Undefined for a first key. */
export function successionOf(ringPem: string): string | undefined {
  const [, former] = keysOf(ringPem);
  if (former === undefined) return undefined;
  const signature = sign('sha256', signedBytes(createPublicKey(ringPem)), former);
  const parts = [createPublicKey(former).export(SPKI), signature];
  return parts.map((part) => part.toString('base64url')).join('.');
}

/** An invalid succession is ignored. */
export function describeKey(publicKey: KeyObject, succession: string | undefined): PresentedKey {
  const own = { publicKeyFingerprint: publicKeyFingerprint({ publicKey }) };
  const [key, signature] =
    succession?.split('.').map((part) => Buffer.from(part, 'base64url')) ?? [];
  if (!key || !signature || keyTypeOf(key) !== 'P-256') return own;
  try {
    const former = createPublicKey({ key, ...SPKI });
    if (!verify('sha256', signedBytes(publicKey), former, signature)) return own;
    return { ...own, formerKey: publicKeyFingerprint({ publicKey: former }) };
  } catch {
    return own;
  }
}

/** The succession is in the subject, because Node cannot read custom extensions. */
export function presentedKeyOf({ publicKey, subject }: X509Certificate): PresentedKey {
  return describeKey(publicKey, /^description=([\w.-]+)$/m.exec(subject)?.[1]);
}

function signedBytes(publicKey: KeyObject): Buffer {
  return Buffer.concat([Buffer.from('tendril key succession\n'), publicKey.export(SPKI)]);
}

/**
 * The settings and the identity of a node, which the parent cannot send again. Half of all flipped
 * bits leave a certificate that still parses, so the checks verify signatures.
 */
import { createPrivateKey, createPublicKey, sign, verify, X509Certificate } from 'node:crypto';
import { type DocumentCheck, restoreFromSpare, updateSpare } from '../../ports/spare-copies.ts';
import type { Store } from '../../ports/store.ts';
import { completeWrites, readText } from '../documents.ts';
import { PROFILE_CHECKS } from './profile.ts';

export const KEY = 'member-key.pem';
export const CERTIFICATE = 'member.pem';
export const PARENT_CA = 'parent-ca.pem';

/** Restores the damaged documents from their spares, and returns their names. */
export async function restoreOwnDocuments(store: Store): Promise<string[]> {
  // A full disk must not stop the node, which can read its identity from the journal.
  await completeWrites(store).catch(() => undefined);
  const restored: string[] = [];
  for await (const [name, check] of listChecks(store))
    if (await restoreFromSpare(store, name, check)) restored.push(name);
  return restored;
}

export async function updateOwnSpares(store: Store): Promise<void> {
  for await (const [name, check] of listChecks(store)) await updateSpare(store, name, check);
}

/** The authority is read only after its own check, so that a restored one counts. */
async function* listChecks(store: Store): AsyncGenerator<[string, DocumentCheck]> {
  yield* Object.entries(PROFILE_CHECKS);
  yield [KEY, checkKey];
  yield [PARENT_CA, (pem) => checkSignature(pem, pem)];
  const caPem = await readText(store, PARENT_CA).catch(() => null);
  yield [CERTIFICATE, (pem) => checkSignature(pem, caPem ?? '')];
}

/** The file has both halves of the key pair, so damage to either one breaks a signature. */
function checkKey(pem: string): void {
  const key = createPrivateKey(pem);
  const data = Buffer.from(KEY);
  if (!verify('sha256', data, createPublicKey(key), sign('sha256', data, key)))
    throw new Error('the public key does not match the private key');
}

function checkSignature(pem: string, issuerPem: string): void {
  if (!new X509Certificate(pem).verify(new X509Certificate(issuerPem).publicKey))
    throw new Error('the signature of the certificate is invalid');
}

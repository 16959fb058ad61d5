/** Compares the CA that an unknown server presents with the hash in a token. */

import { createHash, X509Certificate } from 'node:crypto';
import type { CaHistory } from '../core/model/messages/join.ts';
import { formatToken, parseToken } from '../core/model/token.ts';
import { firstSafePem } from './public-keys.ts';

/** Whether `caPem` is the certificate with this fingerprint, and nothing else. */
export function isPinnedCa(caPem: string, fingerprint: string): boolean {
  return fingerprintOfCa(caPem) === fingerprint;
}

/** Returns the CA's fingerprint, or null unless `caPem` contains exactly one certificate. */
export function fingerprintOfCa(caPem: string): string | null {
  // `X509Certificate` reads only the first certificate in a PEM string, but TLS trusts all of them.
  if (caPem.lastIndexOf('-----BEGIN') !== 0) return null;
  try {
    firstSafePem(caPem); // only a check, because TLS will read the original
    return createHash('sha256').update(new X509Certificate(caPem).raw).digest('hex');
  } catch {
    return null; // it is no certificate
  }
}

/**
 * Returns the fingerprints of a CA and of the CAs that it has replaced, oldest first. A client
 * that trusts one of them can trust `caPem`. Empty if the history is invalid.
 */
export function lineageOf({ caPem, formerCas = [] }: CaHistory): string[] {
  const pems = [...formerCas.map((former) => former.caPem), caPem];
  const fingerprints = pems.flatMap((pem) => fingerprintOfCa(pem) ?? []);
  const isValid =
    fingerprints.length === pems.length &&
    formerCas.every((former, at) => hasSigned(former, pems[at + 1] ?? ''));
  return isValid ? fingerprints : [];
}

function hasSigned(former: { caPem: string; crossPem: string }, nextPem: string): boolean {
  try {
    const cross = new X509Certificate(firstSafePem(former.crossPem));
    const next = new X509Certificate(nextPem);
    return (
      cross.verify(new X509Certificate(former.caPem).publicKey) &&
      cross.ca && // every member has a certificate that the former CA has signed
      cross.publicKey.equals(next.publicKey) &&
      next.verify(next.publicKey)
    );
  } catch {
    return false;
  }
}

/** Makes a token name the current CA if it names a former one. The secret stays the same. */
export function followRotations(token: string, history: CaHistory): string {
  const [parsed, lineage] = [parseToken(token), lineageOf(history)];
  if (!parsed.ok || !lineage.slice(0, -1).includes(parsed.value.caFingerprint)) return token;
  return formatToken({ ...parsed.value, caFingerprint: lineage.at(-1) ?? '' });
}

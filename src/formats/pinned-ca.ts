/** Compares the CA that an unknown server presents with the hash in a token. */
import { createHash, X509Certificate } from 'node:crypto';

/** Whether `caPem` is the certificate with this fingerprint, and nothing else. */
export function isPinnedCa(caPem: string, fingerprint: string): boolean {
  return fingerprintOfCa(caPem) === fingerprint;
}

/** Returns the CA's fingerprint, or null unless `caPem` contains exactly one certificate. */
export function fingerprintOfCa(caPem: string): string | null {
  // `X509Certificate` reads only the first certificate in a PEM string, but TLS trusts all of them.
  if (caPem.lastIndexOf('-----BEGIN') !== 0) return null;
  try {
    return createHash('sha256').update(new X509Certificate(caPem).raw).digest('hex');
  } catch {
    return null; // it is no certificate
  }
}

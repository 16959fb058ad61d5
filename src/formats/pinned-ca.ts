/** Compares the CA that an unknown server shows with the hash in a token. */
import { createHash, X509Certificate } from 'node:crypto';

/** Whether `caPem` is the certificate with this fingerprint, and nothing else. */
export function isPinnedCa(caPem: string, fingerprint: string): boolean {
  // `X509Certificate` reads only the first certificate of a text, but TLS trusts all of them.
  if (caPem.lastIndexOf('-----BEGIN') !== 0) return false;
  try {
    const { raw } = new X509Certificate(caPem);
    return createHash('sha256').update(raw).digest('hex') === fingerprint;
  } catch {
    return false; // it is no certificate
  }
}

/**
 * Parses the certificates that other machines present.
 *
 * Invariant:
 *  - tls/check-proven-certificate: The certificate that Tendril checks is the one whose key the
 *    handshake has proven, never one that is embedded in it.
 */
import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { toSafePem } from '../../formats/public-keys.ts';

/**
 * Throws unless `der` is a certificate with a common key. Never pass DER to `X509Certificate`: it
 * first searches the bytes for PEM, and would return a certificate hidden in an extension.
 */
export function parseDerCertificate(der: Buffer): X509Certificate {
  return new X509Certificate(toSafePem(der));
}

/** Returns null if the peer has sent no certificate, or one that cannot be parsed. */
export function peerCertificateOf(socket: TLSSocket): X509Certificate | null {
  try {
    // On a client, `getPeerX509Certificate` would remove the certificate from the connection.
    return parseDerCertificate(socket.getPeerCertificate().raw);
  } catch {
    return null;
  }
}

/**
 * Parses the certificates that other machines present.
 *
 * Invariant:
 *  - tls/check-proven-certificate: The certificate that Tendril checks is the one whose key the
 *    handshake has proven, never one that is embedded in it.
 */
import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';

/**
 * Throws if `der` is not a certificate. Never pass DER to `X509Certificate` itself: it first
 * searches the bytes for PEM, and would return a certificate that is hidden in an extension.
 */
export function parseDerCertificate(der: Buffer): X509Certificate {
  const lines = der.toString('base64').replace(/.{1,64}/g, '$&\n');
  const pem = `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
  return new X509Certificate(pem);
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

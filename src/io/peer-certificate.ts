/**
 * Parses the certificates that other machines present.
 *
 * Invariant:
 *  - tls/check-proven-certificate: The certificate that Tendril checks is the one whose key the
 *    handshake has proven, never one that is embedded in it.
 */
import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { listElements, readElement, SEQUENCE } from '../formats/der.ts';
import { toSafePem } from '../formats/public-keys.ts';

/** The tag of the peer's certificate in a session that OpenSSL has encoded (`ssl_asn1.c`). */
const SESSION_PEER = 0xa3;

const certificates = new WeakMap<TLSSocket, X509Certificate | null>();

/**
 * Throws unless `der` is a certificate with a common key. Never pass DER to `X509Certificate`: it
 * first searches the bytes for PEM, and would return a certificate hidden in an extension.
 */
export function parseDerCertificate(der: Buffer): X509Certificate {
  return new X509Certificate(toSafePem(der));
}

/**
 * Returns null if the socket is closed, or the peer has sent no certificate that can be parsed.
 * Node's `getPeerX509Certificate` leaks the rest of the chain, so this reads the TLS session.
 */
export function peerCertificateOf(socket: TLSSocket): X509Certificate | null {
  if (socket.destroyed) return null;
  if (!certificates.has(socket)) certificates.set(socket, readSession(socket.getSession()));
  return certificates.get(socket) ?? null;
}

function readSession(session: Buffer | undefined): X509Certificate | null {
  const der = listElements(readElement(withoutHeader(session), SEQUENCE)?.content)?.find(
    ({ tag }) => tag === SESSION_PEER,
  )?.content;
  try {
    return der ? parseDerCertificate(der) : null;
  } catch {
    return null;
  }
}

/**
 * Recent releases of Node put a header with the server's name before a client's session. The name
 * is UTF-8, in which no byte from 0x80 to 0xbf follows an ASCII character, so the first such pair
 * is the tag and the length of the session, and never something that the peer has put inside it.
 */
function withoutHeader(session: Buffer | undefined): Buffer | undefined {
  if (session?.[0] !== 0) return session;
  const start = session.findIndex(
    (byte, at) => byte === SEQUENCE && ((session[at + 1] ?? 0) & 0xc0) === 0x80,
  );
  return start < 0 ? undefined : session.subarray(start);
}

/**
 * Decides which token a server gets. Every request of the command line and of its dashboard proxy
 * passes through here, however the server was chosen.
 *
 *  - site-token/matching-ca-only: A token is sent only to a server whose CA it names.
 */
import { isSiteToken, isTokenOfUser, parseToken } from '../../core/model/token.ts';
import { fingerprintOfCa, isPinnedCa } from '../../formats/pinned-ca.ts';
import { deriveSiteToken } from '../../formats/site-tokens.ts';

export interface Credential {
  readonly token: string;
  /** The only CA that a connection with this token may trust. */
  readonly caPem: string;
}

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * The credential for the server with this CA: the token itself if that CA issued it, and otherwise
 * a site token. Null if the server must not get any. An ID token names no CA and is returned
 * unchanged.
 */
export function credentialFor(token: string, caPem: string): Credential | null {
  const parsed = parseToken(token);
  if (!parsed.ok) return { token, caPem };
  // Examine each certificate of the bundle separately and trust only one. Otherwise a site could
  // append its own CA to that of the root or of another site.
  const certificates = (caPem.match(CERTIFICATE) ?? []).map((pem) => `${pem}\n`);
  const issuer = certificates.find((pem) => isPinnedCa(pem, parsed.value.caFingerprint));
  if (issuer !== undefined) return { token, caPem: issuer };
  const [only = ''] = certificates;
  const fingerprint = certificates.length === 1 ? fingerprintOfCa(only) : null;
  if (fingerprint === null || !isTokenOfUser(token) || isSiteToken(token)) return null;
  return { token: deriveSiteToken(parsed.value, fingerprint), caPem: only };
}

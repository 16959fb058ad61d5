/**
 * Validates the keys and certificates that users supply for published hosts. OpenSSL works
 * synchronously and accepts numbers of any size, so a crafted key could block an orchestrator for
 * an hour: a DSA or DH key when it is loaded, and an RSA key in each handshake.
 */
import { createPrivateKey } from 'node:crypto';
import { limits } from '../core/base/limits/limits.ts';
import type { HostCertificate } from '../core/model/spec/secrets.ts';
import { splitCertificates, toSafePem } from './public-keys.ts';

/** The accepted keys, for error messages. */
const HOST_KEY_TYPES = 'ECDSA, Ed25519, or RSA of up to 4096 bits';
export const HOST_CERTIFICATE_RULES = `${HOST_KEY_TYPES}; a chain of at most ${limits.hostChainCertificates}`;

const RSA_BYTES_MAX = 4096 / 8;
const PEM_BLOCK = /-----BEGIN ((?:RSA |EC )?PRIVATE KEY)-----([\s\w+/=]{1,4000})-----END /;

/**
 * The start of a key in DER, as hexadecimal digits: a sequence and its version, and then the
 * modulus of PKCS #1, the scalar of SEC 1, or in PKCS #8 the identifier of RSA, EC or Ed25519.
 */
const KEY_START =
  /^30([0-7].|81..|82....)02010[01](02|04|30[0-7].06(092a864886f70d010101|072a8648ce3d020106(08.{16}|05.{10})04|032b6570))/;
/** The identifiers with which a key defines a curve of its own (ANSI X9.62, `fieldType`). */
const OWN_CURVE = /2a8648ce3d010[12]/;

/** Returns the options for a TLS context. Throws if the key or a certificate is not acceptable. */
export function parseHostCertificate({ certificate = '', key = '' }: Partial<HostCertificate>) {
  const chain = splitCertificates(certificate);
  if (chain.length === 0 || chain.length > limits.hostChainCertificates)
    throw new Error(`a chain needs 1 to ${limits.hostChainCertificates} certificates`);
  return { cert: chain.map(toSafePem).join(''), key: parseHostKey(key) };
}

/** Returns the first private key in `text` as PEM. Throws unless it is one of `HOST_KEY_TYPES`. */
export function parseHostKey(text: string): string {
  const [, label, base64 = ''] = PEM_BLOCK.exec(text) ?? [];
  const der = Buffer.from(base64, 'base64');
  const unsupported = () => new Error(`the key is not ${HOST_KEY_TYPES}`);
  // OpenSSL also accepts PKCS #8 under the other labels, so the label proves nothing.
  const hex = der.toString('hex');
  if (!KEY_START.test(hex) || OWN_CURVE.test(hex)) throw unsupported();
  const type = label === 'PRIVATE KEY' ? 'pkcs8' : label === 'EC PRIVATE KEY' ? 'sec1' : 'pkcs1';
  let key = createPrivateKey({ key: der, format: 'der', type });
  if (key.asymmetricKeyType === 'rsa') {
    const jwk = key.export({ format: 'jwk' });
    const sizes = Object.values(jwk).map((value) => Buffer.byteLength(String(value), 'base64url'));
    if (Math.max(...sizes) > RSA_BYTES_MAX) throw unsupported();
    // This drops any further primes, which the JWK does not show.
    key = createPrivateKey({ key: jwk, format: 'jwk' });
  }
  return String(key.export({ type: 'pkcs8', format: 'pem' }));
}

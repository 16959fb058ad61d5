/** Fingerprints of certificates and keys, as sha256 in hexadecimal digits, and their dates. */
import { createHash, createPublicKey, randomBytes, X509Certificate } from 'node:crypto';
import { CodedError } from '../../core/model/errors.ts';
import { renewAtMs, type Validity } from '../../core/model/messages/renewal.ts';

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** The fingerprint of the whole certificate (DER). Throws if it is not a certificate. */
export function certificateFingerprint(parsedOrPem: X509Certificate | string): string {
  return sha256(
    typeof parsedOrPem === 'string' ? new X509Certificate(parsedOrPem).raw : parsedOrPem.raw,
  );
}

/**
 * The fingerprint of the public key (SubjectPublicKeyInfo, DER). A renewed certificate keeps it.
 */
export function publicKeyFingerprint(certificate: Pick<X509Certificate, 'publicKey'>): string {
  return sha256(certificate.publicKey.export({ type: 'spki', format: 'der' }));
}

/** The fingerprint of the public key that belongs to a private key in PEM. */
export function keyFingerprint(keyPem: string): string {
  return sha256(createPublicKey(keyPem).export({ type: 'spki', format: 'der' }));
}

/**
 * The `notBefore` of every certificate. It is 1970, so that a machine whose clock is behind still
 * accepts the certificate.
 */
export const VALID_FROM_MS = 0;
/** Keeps the serial number positive and of a fixed length. */
const SERIAL_PREFIX = '01';
const SERIAL_TIME_DIGITS = 12;

/**
 * Returns a serial number in hex: the time of issue, which `notBefore` does not record, followed by
 * 96 random bits.
 */
export function makeSerialNumber(nowMs: number): string {
  const time = Math.floor(Math.max(0, nowMs)).toString(16).padStart(SERIAL_TIME_DIGITS, '0');
  return `${SERIAL_PREFIX}${time}${randomBytes(12).toString('hex')}`;
}

export function validityOf(certificatePem: string): Validity {
  const { serialNumber, validFrom, validTo } = new X509Certificate(certificatePem);
  const notBeforeMs = Date.parse(validFrom);
  const time = serialNumber.slice(SERIAL_PREFIX.length, SERIAL_PREFIX.length + SERIAL_TIME_DIGITS);
  return {
    issuedAtMs: notBeforeMs === VALID_FROM_MS ? Number.parseInt(time, 16) : notBeforeMs,
    notAfterMs: Date.parse(validTo),
  };
}

/**
 * Throws `clock_skew` if a certificate that was just issued has already expired. The issuer's clock
 * may then be behind, which makes the `current` certificate the better one. If the issuer's clock
 * says that `current` is due for renewal, this machine's clock is ahead, and nothing is thrown.
 */
export function checkNotExpired(certificatePem: string, nowMs: number, current?: Validity): void {
  const { issuedAtMs, notAfterMs } = validityOf(certificatePem);
  if (notAfterMs > nowMs || (current && issuedAtMs >= renewAtMs(current, 0))) return;
  const [here, there] = [nowMs, issuedAtMs].map((ms) => new Date(ms).toISOString());
  throw new CodedError('clock_skew', `this machine's time is ${here}, the issuer's is ${there}`);
}

import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { SLOW_CERTIFICATE } from '../../test/rig/forged-certificates.ts';
import { fingerprintOfCa } from './pinned-ca.ts';
import { certifiedKeyTypeOf, firstSafePem } from './public-keys.ts';

test('agrees with OpenSSL on every public CA', () => {
  for (const pem of rootCertificates) {
    const { publicKey, raw } = new X509Certificate(pem);
    const { crv, kty } = publicKey.export({ format: 'jwk' });
    expect(certifiedKeyTypeOf(raw)).toBe(crv ?? kty);
    expect(new X509Certificate(firstSafePem(pem)).raw.equals(raw)).toBe(true);
  }
});

test('a certificate with its own curve is refused', () => {
  expect(() => firstSafePem(SLOW_CERTIFICATE)).toThrow('not supported');
  expect(fingerprintOfCa(SLOW_CERTIFICATE)).toBeNull();
});

import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { expect, test } from 'vitest';
import { parseHostKey } from './host-keys.ts';

const rsa = generateKeyPairSync('rsa', { modulusLength: 4096 }).privateKey;
const ecOn = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve }).privateKey;
const dsa = generateKeyPairSync('dsa', { modulusLength: 1024, divisorLength: 160 }).privateKey;

const pemOf = (key: KeyObject, type: 'pkcs1' | 'pkcs8' | 'sec1' = 'pkcs8') =>
  String(key.export({ type, format: 'pem' }));

test.each([
  ['RSA', 'pkcs8', rsa],
  ['RSA', 'pkcs1', rsa],
  ['P-256', 'pkcs8', ecOn('P-256')],
  ['P-256', 'sec1', ecOn('P-256')],
  ['P-521', 'sec1', ecOn('P-521')],
  ['Ed25519', 'pkcs8', generateKeyPairSync('ed25519').privateKey],
] as const)('%s as %s is accepted, without anything around it', (_, type, key) => {
  const text = `Bag Attributes\n${pemOf(key, type)}${pemOf(dsa)}`.replaceAll('\n', '\r\n');
  expect(parseHostKey(text)).toBe(pemOf(key));
});

test.each(['PRIVATE', 'RSA PRIVATE', 'EC PRIVATE', 'DSA PRIVATE'])(
  'a DSA key is refused under the label %s KEY',
  (label) => {
    expect(() => parseHostKey(pemOf(dsa).replaceAll('PRIVATE', label))).toThrow('the key is not');
  },
);

test.each(['n', 'p', 'dp'])('an RSA key with an oversized %s is refused', (name) => {
  const key = { ...rsa.export({ format: 'jwk' }), [name]: '_'.repeat(700) };
  const pem = pemOf(createPrivateKey({ key, format: 'jwk' }));
  // Newer versions of OpenSSL refuse some of these themselves.
  expect(() => parseHostKey(pem)).toThrow(/the key is not|unsupported/);
});

test.each(['pkcs8', 'sec1'] as const)('a key with its own curve is refused as %s', (type) => {
  const pair = generateKeyPairSync('ec', { namedCurve: 'P-256', paramEncoding: 'explicit' });
  expect(() => parseHostKey(pemOf(pair.privateKey, type))).toThrow('the key is not');
});

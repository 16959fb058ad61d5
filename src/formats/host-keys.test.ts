import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { expect, test } from 'vitest';
import { listElements, readElement, SEQUENCE } from './der.ts';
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

// The key is encoded by hand, because newer versions of Node refuse to create it.
test.each(Object.entries({ n: 1, p: 4, dp: 6 }))('an oversized RSA %s is refused', (_, at) => {
  const encode = (tag: number, content: Buffer) =>
    Buffer.concat([Buffer.of(tag, 0x82, content.length >> 8, content.length & 0xff), content]);
  const key = readElement(rsa.export({ type: 'pkcs1', format: 'der' }), SEQUENCE);
  const numbers = (listElements(key?.content) ?? []).map(({ content, tag }, index) =>
    index === 0 ? Buffer.of(tag, 1, 0) : encode(tag, index === at ? Buffer.alloc(525, 1) : content),
  );
  const base64 = encode(SEQUENCE, Buffer.concat(numbers)).toString('base64');
  const pem = `-----BEGIN RSA PRIVATE KEY-----\n${base64}\n-----END RSA PRIVATE KEY-----`;
  // Newer versions of OpenSSL refuse some of these themselves.
  expect(() => parseHostKey(pem)).toThrow(/the key is not|unsupported/);
});

test.each(['pkcs8', 'sec1'] as const)('a key with its own curve is refused as %s', (type) => {
  const pair = generateKeyPairSync('ec', { namedCurve: 'P-256', paramEncoding: 'explicit' });
  expect(() => parseHostKey(pemOf(pair.privateKey, type))).toThrow('the key is not');
});

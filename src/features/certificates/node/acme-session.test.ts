import 'reflect-metadata'; // the X.509 library needs it
import { X509Certificate } from 'node:crypto';
import acme, { type Authorization } from 'acme-client';
import { expect, test } from 'vitest';
import { makeKey } from '../../../adapters/tls/certificate-request.ts';
import { checkChain } from './acme-session.ts';

const HOST = 'shop.example.org';
/** In DER: a sequence of 30 bytes that begins with a UTCTime of 13. */
const VALIDITY = Buffer.from([0x30, 0x1e, 0x17, 0x0d]);

async function checkDates(notBefore: string, notAfter: string) {
  const key = await makeKey();
  const authorization = { identifier: { type: 'dns', value: HOST } } as Authorization;
  const [, pem] = await acme.crypto.createAlpnCertificate(authorization, 'token', key);
  const der = Buffer.from(new X509Certificate(pem).raw);
  const start = der.indexOf(VALIDITY) + VALIDITY.length;
  der.write(`${notBefore}000000Z`, start);
  der.write(`${notAfter}000000Z`, start + 15);
  return checkChain(new X509Certificate(der).toString(), key, HOST);
}

test.each([
  ['260101', '269901'],
  ['269901', '260401'],
  ['260401', '260101'],
  ['260101', '260101'],
])('a certificate that is valid from %s to %s is refused', async (notBefore, notAfter) => {
  await expect(checkDates(notBefore, notAfter)).rejects.toThrow('invalid dates');
});

test.each([2001, 2049])(
  'a certificate of %i is accepted, as the clock may be wrong',
  async (year) => {
    const short = String(year).slice(2);
    expect(await checkDates(`${short}0101`, `${short}0401`)).toMatchObject({
      notBeforeMs: Date.UTC(year, 0, 1),
      notAfterMs: Date.UTC(year, 3, 1),
    });
  },
);

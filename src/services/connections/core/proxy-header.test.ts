import { expect, test } from 'vitest';
import { proxyHeader } from './proxy-header.ts';

const SIGNATURE = '0d0a0d0a000d0a515549540a';
const headerOf = (user: string, to: string) =>
  Buffer.from(proxyHeader({ address: user, port: 42_272 }, { address: to, port: 80 })).toString(
    'hex',
  );

test.each([
  ['172.19.0.1', '172.19.0.3', `${SIGNATURE}2111000cac130001ac130003a5200050`],
  ['::ffff:172.19.0.1', '::ffff:172.19.0.3', `${SIGNATURE}2111000cac130001ac130003a5200050`],
  [
    '2001:db8::1',
    '2001:db8::2',
    `${SIGNATURE}2121002420010db800000000000000000000000120010db8000000000000000000000002a5200050`,
  ],
  ['', '172.19.0.3', `${SIGNATURE}20000000`],
])('the header of a user at "%s" who connects to %s', (user, to, header) => {
  expect(headerOf(user, to)).toBe(header);
});

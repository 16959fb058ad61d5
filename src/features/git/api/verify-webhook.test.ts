import { expect, test } from 'vitest';
import { verifyWebhook } from './verify-webhook.ts';

// Test case 2 of RFC 4231.
const BODY = [Buffer.from('what do ya want '), Buffer.from('for nothing?')];
const SIGNATURE = '5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843';

test.each([
  { 'x-hub-signature-256': `sha256=${SIGNATURE}` },
  { 'x-gitea-signature': SIGNATURE },
  { 'x-gitlab-token': 'Jefe' },
])('%j is valid only for its token', async (headers) => {
  expect(await verifyWebhook(headers, BODY, 'Jefe')).toBe(true);
  expect(await verifyWebhook(headers, BODY, 'other')).toBe(false);
  expect(await verifyWebhook(headers, BODY)).toBe(false);
});

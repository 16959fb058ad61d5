import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseUrl } from '../../../core/base/urls.ts';
import { sealWebhook } from './webhook.ts';

test('a webhook shows the origin that Node connects to', async () => {
  const cipher = { seal: String, open: String, digest: String };
  const piece = fc.constantFrom(
    ...'a.example 127.0.0.1 0x7f.1 [::1] :80 @ \\ / ? # %40'.split(' '),
  );
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 6 }), (pieces) => {
      const address = `http://${pieces.join('')}`;
      if (parseUrl(address) === null) return;
      const { shown } = sealWebhook(address, cipher);
      expect([new URL(address).origin, `${new URL(address).origin}/...`]).toContain(shown);
    }),
    { numRuns: 2_000 },
  );
});

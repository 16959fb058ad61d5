import { expect, it } from 'vitest';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { ANONYMOUS } from '../../../core/access/principal.ts';
import { composeLimits } from '../core/limits.ts';
import { packShop } from '../core/testing/per-site.ts';
import { createComposeApi } from './index.ts';

it('converts no further project of a request once the results exceed their limit', async () => {
  const all = Array.from({ length: 10 }, () => packShop('services: {web: {image: web}}'));
  const warning = 'a'.repeat(composeLimits.composeResultBytes / 3);
  let conversions = 0;
  const expand = async () => {
    conversions += 1;
    return { resources: [], spread: false, warning };
  };
  const api = createComposeApi({ expand, catchUp: async () => undefined });
  const user = { require: () => undefined, principal: ANONYMOUS } as unknown as UserBackend;
  const results = await Promise.allSettled(all.map((one) => api.expandResource?.(user, one, all)));
  expect(results.findIndex(({ status }) => status === 'rejected')).toBe(2);
  expect(results.at(-1)).toMatchObject({ reason: { code: 'too_large' } });
  expect(conversions).toBe(3);
});

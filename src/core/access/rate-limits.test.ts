import { expect, test } from 'vitest';
import type { RateLimit } from '../model/quota.ts';
import type { Principal } from './principal.ts';
import { RateLimits } from './rate-limits.ts';

function boundTo(namespaces: readonly string[] | null): Principal {
  return { name: 'ann', grants: [{ permissions: ['services.read'], namespaces, level: 0 }] };
}

function limitsOfShop(limit: RateLimit = { requestsPerSecond: 2, burst: 1 }) {
  const declared = new Map([['shop', limit]]);
  const limits = new RateLimits((namespace) => declared.get(namespace));
  const waitMs = (bound: readonly string[] | null, named: readonly string[], nowMs = 0) =>
    limits.take(boundTo(bound), () => named, nowMs)?.waitMs ?? 0;
  return { declared, waitMs };
}

test('a refused request learns the time to wait, and takes no token (rate-limit/refusals-are-free)', () => {
  const { waitMs } = limitsOfShop();
  expect([0, 0, 250, 500, 500].map((nowMs) => waitMs(['shop'], [], nowMs))).toEqual([
    0, 500, 250, 0, 500,
  ]);
});

test('only users of the namespace take its tokens (rate-limit/bound-users-only, rate-limit/administrators-exempt)', () => {
  const { waitMs } = limitsOfShop();
  for (const bound of [['lab'], null, []]) expect(waitMs(bound, ['shop'])).toBe(0);
  expect([waitMs(['shop'], ['lab']), waitMs(['shop'], ['lab'])]).toEqual([0, 500]);
  expect(waitMs(null, ['shop'])).toBe(0);
});

test('a request of a user with two namespaces counts where it says, or else in both', () => {
  const { waitMs } = limitsOfShop();
  const named = [['lab'], ['shop'], ['lab'], ['shop'], []];
  expect(named.map((names) => waitMs(['shop', 'lab'], names))).toEqual([0, 0, 0, 500, 500]);
});

test('a new limit holds at once, by default with the burst of ten seconds', () => {
  const { declared, waitMs } = limitsOfShop();
  waitMs(['shop'], []);
  declared.set('shop', { requestsPerSecond: 0.2 });
  expect([1, 2, 3].map(() => waitMs(['shop'], []))).toEqual([0, 0, 5_000]);
});

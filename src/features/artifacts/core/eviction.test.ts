import { expect, test } from 'vitest';
import { freeUpSpace } from './eviction.ts';

const LIMITS = { blobCacheBytes: 120, diskReserveBytes: 10, blobKeptMs: 5 };
/** The second one is the oldest. */
const stored = [
  { hash: 'new', bytes: 40, usedMs: 30 },
  { hash: 'old', bytes: 40, usedMs: 10 },
  { hash: 'used', bytes: 40, usedMs: 0 },
  { hash: 'middle', bytes: 40, usedMs: 20 },
];
const isUsed = ({ hash }: { readonly hash: string }) => hash === 'used';

test.each([
  ['nothing while there is room', 10, 1_000, LIMITS, []],
  [
    'the oldest if unused ones take too much',
    10,
    1_000,
    { ...LIMITS, blobCacheBytes: 90 },
    ['old'],
  ],
  ['what the disk lacks, with the reserve', 50, 10, LIMITS, ['old', 'middle']],
  ['nothing if all of it would not be enough', 200, 10, LIMITS, null],
])('removes %s', (_, neededBytes, freeBytes, limits, removed) => {
  const space = { stored, isUsed, isUploaded: () => true, freeBytes, nowMs: 100 };
  expect(freeUpSpace(neededBytes, space, limits)?.map(({ hash }) => hash) ?? null).toEqual(removed);
});

test('keeps an upload for a while after its last use', () => {
  const space = { stored, isUsed, isUploaded: () => true, freeBytes: 0, nowMs: 22 };
  expect(freeUpSpace(30, space, LIMITS)).toMatchObject([{ hash: 'old' }]);
  expect(freeUpSpace(31, space, LIMITS)).toBeNull();
});

test('a recent download yields to a full disk at once, but not to the size of the cache', () => {
  const space = { stored, isUsed, isUploaded: () => false, freeBytes: 0, nowMs: 22 };
  expect(freeUpSpace(31, space, LIMITS)).toMatchObject([{ hash: 'old' }, { hash: 'middle' }]);
  const roomy = { ...space, freeBytes: 1_000 };
  expect(freeUpSpace(31, roomy, { ...LIMITS, blobCacheBytes: 0 })).toMatchObject([{ hash: 'old' }]);
});

import { expect, test } from 'vitest';
import { matchesPattern } from '../model/object.ts';
import { keyAtParent, ProgramObjects } from './program-objects.ts';

const USES = [
  { keys: 'shop:*', write: true },
  { keys: 'blog:*', write: true },
  { keys: 'blog.1:*', write: true },
];
const programAt = (level: number) => new ProgramObjects(USES, { namespace: 'shop', level });
const object = (key: string, ...sharedWith: string[]) => ({
  key,
  sharedWith,
  sha256: '',
  bytes: 0,
  version: 1,
  updatedAtMs: 0,
});

test('a pattern stays within one namespace', () => {
  expect(['a', 'shop:a', 'shop.1:a'].filter((key) => matchesPattern('*', key))).toEqual(['a']);
  expect(matchesPattern('shop*', 'shop:a')).toBe(false);
});

test('namespaces/owner-shares: a program reads what another namespace shares, and never writes it', () => {
  const program = programAt(0);
  expect(program.show(object('shop:cart'))?.key).toBe('cart');
  expect(program.show(object('blog:post', 'shop'))?.key).toBe('blog:post');
  expect(program.show(object('blog:post', 'wiki'))).toBeNull();
  expect([program.mayAsk('cart', true), program.mayAsk('blog:post', true)]).toEqual([true, false]);
});

test("the objects of a parent's program never mix with those of the cluster", () => {
  const [own, ofParent] = [programAt(0), programAt(1)];
  expect([own.storedKey('cart'), ofParent.storedKey('cart')]).toEqual(['shop:cart', 'shop.1:cart']);
  expect(ofParent.show(object('shop:cart'))).toBeNull();
  expect(ofParent.show(object('shop.1:cart'))?.key).toBe('cart');
  expect(own.show(object('blog.1:post', 'shop'))).toBeNull();
  expect(own.mayAsk('blog.1:post', false)).toBe(false);
  expect(['a', 'shop:a', 'shop.1:a', 'shop.2:a', 'default.1:a'].map(keyAtParent)).toEqual([
    ...['a', null, 'shop:a', 'shop.1:a', 'a'],
  ]);
});

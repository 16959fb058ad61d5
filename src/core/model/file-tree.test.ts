import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { findLeavingLinks } from './file-tree.ts';

test.each<[Record<string, string>, string[]]>([
  [{ a: 'b', 'c/d': '../a', e: '.', f: 'absent/../a' }, []],
  [{ a: 'b', b: 'a', c: 'c/..' }, []],
  [{ a: '/etc', b: 'a/passwd', c: '..', 'd/e': '../../d' }, ['a', 'b', 'c', 'd/e']],
  [{ 'a/b/top': '../..', c: 'a/b/top/..', d: 'a/b/..' }, ['c']],
  [{ a: 'x/'.repeat(limits.linkParts) }, []],
  [{ a: 'x/'.repeat(limits.linkParts + 1) }, ['a']],
])('finds the links that leave a folder, case %#', (links, leaving) => {
  const entries = Object.entries(links).map(([path, link]) => ({ path, link }));
  expect(findLeavingLinks(entries).map(({ path }) => path)).toEqual(leaving);
});

import { expect, test } from 'vitest';
import { otherVersionsOf } from './artifact-versions.ts';

test('other versions have the same name, or else the same path', () => {
  const used = ['till app', 'till bin', 'till-1 app', 'prices data', 'till app'].map((text, at) => {
    const [name = '', path = ''] = text.split(' ');
    return { name, path, sha256: `${at}`, bytes: 1, folder: false };
  });
  expect([...new Set(otherVersionsOf('4', used))]).toEqual([used[1], used[0], used[2]]);
});

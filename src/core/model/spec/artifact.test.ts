import { expect, test } from 'vitest';
import { limits } from '../../base/limits/limits.ts';
import { diskBytesOfFolder, readFolder, subfoldersOf, writeFolder } from './artifact.ts';

const sha256 = 'ab'.repeat(32);

test('the same files make the same list', () => {
  const [a, b] = [
    { path: 'a', sha256, bytes: 1 },
    { path: 'lib/b', sha256, bytes: 2 },
  ];
  expect(writeFolder([b, a])).toBe(writeFolder([a, b]));
  expect(readFolder(writeFolder([b, a]))).toEqual([a, b]);
});

test.each(['/etc/passwd', '../a', 'a/../../b', 'a//b', 'a/', '.', '', 'a\0b'])(
  'a list with the path %j is refused',
  (path) => {
    const list = JSON.stringify({ files: [{ path, sha256, bytes: 1 }] });
    expect(() => readFolder(list)).toThrow('its list of files is not valid');
  },
);

const file = (path: string, bytes = 0) => ({ path, bytes, sha256: '0'.repeat(64) });

test('a folder counts whole blocks for its files, and one for each subfolder', () => {
  const files = [file('a/b/empty'), file('a/small', 1), file('large', limits.blockBytes + 1)];
  expect(diskBytesOfFolder(files)).toBe(6 * limits.blockBytes);
});

test('an empty folder stays in its list, and counts as a subfolder', () => {
  const files = readFolder(writeFolder([{ ...file('a/b'), isFolder: true }]));
  expect([...subfoldersOf(files)]).toEqual(['a', 'a/b']);
  expect(diskBytesOfFolder(files)).toBe(2 * limits.blockBytes);
});

test('a list can describe its own folder, but no setuid, setgid or sticky bit', () => {
  const top = { ...file('.'), isFolder: true, mode: 0o700, uid: 999 } as const;
  expect(readFolder(writeFolder([top]))).toEqual([top]);
  expect(subfoldersOf([top]).size).toBe(0);
  expect(() => readFolder(writeFolder([{ ...top, mode: 0o2700 }]))).toThrow('not valid');
});

test('subfolders are limited in depth and in number', () => {
  const nested = (depth: number) => [file(`${'a/'.repeat(depth)}f`)];
  expect(() => diskBytesOfFolder(nested(limits.artifactDepth))).not.toThrow();
  expect(() => diskBytesOfFolder(nested(limits.artifactDepth + 1))).toThrow('deep');
  const many = Array.from({ length: limits.artifactFolders / 2 + 1 }, (_, n) => file(`${n}/a/f`));
  expect(() => diskBytesOfFolder(many)).toThrow('subfolders');
});

import { expect, test } from 'vitest';
import { hasLocalSyntax, toLinuxMode, toSlashes } from './local-paths.ts';

test.each([
  ['/', 'a\\b', [], 0o666],
  ['\\', 'a/b', ['..\\x', 'c:x'], 0o755],
] as const)('paths and modes with the separator %s', (separator, path, refused, mode) => {
  expect(toSlashes('a\\b', separator)).toBe(path);
  expect(['a/b', '..\\x', 'c:x'].filter((one) => hasLocalSyntax(one, separator))).toEqual(refused);
  expect(toLinuxMode(0o40666, separator)).toBe(mode);
});

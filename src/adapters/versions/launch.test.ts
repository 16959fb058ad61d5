import { expect, test } from 'vitest';
import { dataDirectoryFlag } from './launch.ts';

test.each([
  ['up', undefined],
  ['up --data-dir a', 'a'],
  ['up --data-dir a --data-dir=b', 'b'],
  ['exec db -- backup --data-dir a', undefined],
])('the data directory of `tendril %s` is %s', (line, directory) => {
  expect(dataDirectoryFlag(line.split(' '))).toBe(directory);
});

import { expect, test } from 'vitest';
import { commandLine } from './actions.ts';

test.each([
  ['web-1', 'web-1'],
  ['$(id); id', "'$(id); id'"],
  ["a'; id #", String.raw`'a'\''; id #'`],
  [String.raw`a\'; id #`, String.raw`'a'\\''\''; id #'`],
  ['a\x1b[201~\x03id\n\u202e', "'a?[201~?id??'"],
])('the name %j is one word of a command', (name, word) => {
  expect(commandLine(['logs', name], [name])).toBe(`tendril --site ${word} logs ${word}`);
});

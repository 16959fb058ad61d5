import { expect, test } from 'vitest';
import { appendOutput, TAIL_CHARACTERS, TAIL_LINES } from './output-tail.ts';

test('keeps the last lines', () => {
  const lines = Array.from({ length: 3 * TAIL_LINES }, (_, at) => `${at}\n`);
  expect(appendOutput('first\n', lines.join(''))).toBe(lines.slice(-TAIL_LINES).join(''));
});

test('keeps only the end of a line that never ends', () => {
  expect(appendOutput('x'.repeat(TAIL_CHARACTERS), 'end')).toHaveLength(TAIL_CHARACTERS);
});

test('removes a colour that arrives in two pieces', () => {
  expect(appendOutput(appendOutput('', 'a \x1b[3'), '1mred\x1b[0m\n')).toBe('a red\n');
});

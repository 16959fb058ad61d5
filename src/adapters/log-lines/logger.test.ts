import { expect, test } from 'vitest';
import { textLogger } from './logger.ts';

test('no control character reaches the terminal, from the message or from a field', () => {
  const lines: string[] = [];
  textLogger('info', (line) => lines.push(line)).warn({ reason: 'a\u009b2J' }, 'lost\u001b[2J');
  expect(lines.join('').slice(13)).toBe('warn  lost\\u001b[2J reason="a\\u009b2J"\n');
});

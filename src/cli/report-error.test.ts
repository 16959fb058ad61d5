import { expect, test } from 'vitest';
import { HintedError } from './hinted-error.ts';
import { formatError } from './report-error.ts';

test('a name from another machine cannot control the terminal through a hint', () => {
  const name = 'web\u001b[2J';
  expect(formatError(new HintedError('not_found', name, [], `Check ${name}`))).toBe(
    'error: Not found: web\u{fffd}[2J\n  hint: Check web\u{fffd}[2J\n',
  );
});

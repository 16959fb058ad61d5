import { expect, test } from 'vitest';
import { CodedError } from '../core/model/errors.ts';
import { HintedError } from './hinted-error.ts';
import { formatError } from './report-error.ts';

test('a name from another machine cannot control the terminal through a hint', () => {
  const name = 'web\u001b[2J';
  expect(formatError(new HintedError('not_found', name, [], `Check ${name}`))).toBe(
    'error: Not found: web\u{fffd}[2J\n  hint: Check web\u{fffd}[2J\n',
  );
});

test('an invalid argument is reported without the name of its path parameter', () => {
  const details = [{ field: ':name', message: 'expected a volume such as db/data' }];
  expect(formatError(new CodedError('invalid_request', '', details))).toContain(
    '\n  expected a volume such as db/data\n',
  );
});

test('an error converts to a string without its class name', () => {
  expect(String(new CodedError('not_found', 'service web'))).toBe('Not found: service web');
});

test('a conflict that names a command to run has no further hint', () => {
  const what = 'hq has no recovery key; run tendril backup setup';
  expect(formatError(new CodedError('conflict', what))).toBe(`error: Conflict: ${what}\n`);
});

import { expect, test } from 'vitest';
import { refused } from '../../core/base/result.ts';
import { authenticateUser } from './authentication.ts';

test('a malformed token is the same as no token', () => {
  const malformed = { code: 'token_malformed', what: '', details: [] } as const;
  const check = () => authenticateUser({ authenticate: () => refused(malformed) }, 'Bearer tdl1.x');
  expect(check).toThrow(expect.objectContaining({ code: 'unauthenticated' }));
});

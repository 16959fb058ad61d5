import { expect, test } from 'vitest';
import { judgeLockOut } from './lock-out.ts';

const revoked = { name: 'ulm', reason: 'revoked' };
const joined = { name: 'ulm', reason: '' };

test('a dialog for a new token cannot lock out a box that has joined meanwhile', () => {
  expect(judgeLockOut(revoked, revoked, '')).toEqual({ isRevoked: true, isConfirmed: true });
  expect(judgeLockOut(revoked, joined, '')).toEqual({ isRevoked: false, isConfirmed: false });
  expect(judgeLockOut(revoked, joined, 'graz').isConfirmed).toBe(false);
  expect(judgeLockOut(revoked, joined, 'ulm ').isConfirmed).toBe(true);
});

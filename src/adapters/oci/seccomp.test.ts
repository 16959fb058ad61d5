import { constants } from 'node:os';
import { expect, it } from 'vitest';
import { seccompOf } from './seccomp.ts';

it('answers clone3 with ENOSYS in a rule of its own, unless it is allowed', () => {
  const rulesOf = (...capabilities: string[]) =>
    (seccompOf(capabilities) as { syscalls: { names: string[] }[] }).syscalls.filter(({ names }) =>
      names.includes('clone3'),
    );
  expect(rulesOf()).toMatchObject([{ action: 'SCMP_ACT_ERRNO', errnoRet: constants.errno.ENOSYS }]);
  expect(rulesOf('SYS_ADMIN')).toMatchObject([{ action: 'SCMP_ACT_ALLOW' }]);
});

import { expect, test } from 'vitest';
import { explainTooOld } from './programs.ts';

test.each([
  ['crun', 'crun version 0.17\ncommit: 0e9229ae\nspec: 1.0.0', '0.17'],
  ['crun', 'crun version 1.3', '1.3'],
  ['crun', 'crun version 1.4', undefined],
  ['crun', 'crun version 1.21', undefined],
  ['crun', 'crun version UNKNOWN\nspec: 1.0.0', undefined],
  ['runc', 'runc version 1.0.0~rc93+ds1', '1.0.0'],
  ['runc', 'runc version 1.1.0-0ubuntu1', undefined],
  ['restic', 'restic 0.9.6 compiled with go1.12.12 on linux/amd64', '0.9.6'],
  ['restic', 'restic 0.14.0 compiled with go1.19.8 on linux/amd64', undefined],
  ['Node', 'v24.24.0', '24.24.0'],
  ['Node', '26.0.0', undefined],
] as const)('%s that prints %j', (name, output, tooOld) => {
  expect(explainTooOld(name, output)?.match(/found (.*);/)?.[1]).toBe(tooOld);
});

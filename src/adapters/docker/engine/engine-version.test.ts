import { expect, it } from 'vitest';
import { chooseVersion } from './engine-version.ts';

it.each([
  ['runc', '1.1.5+ds1', true],
  ['runc', '1.2.7', true],
  ['runc', '1.2.8', false],
  ['runc', '1.3.10', false],
  ['runc', '1.3.0-rc.1', true],
  ['runc', '1.4.0-rc.2', true],
  ['runc', '1.4.0-rc.3', false],
  ['runc', '1.4.0', false],
  ['OCI Runtime (runc)', 'runc version 1.3.2\nspec: 1.2.9', true],
  ['OCI Runtime (crun)', 'crun version 1.2.1', false],
])('%s %j is vulnerable: %s', (Name, Version, isVulnerable) => {
  const response = { Version: '20.10.24', ApiVersion: '1.41', Components: [{ Name, Version }] };
  expect(chooseVersion(response).unsafeRunc !== undefined).toBe(isVulnerable);
});

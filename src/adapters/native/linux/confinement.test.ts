import { expect, test } from 'vitest';
import { listOutdated } from './confinement.ts';

test.each([
  ['5.10.0-28-arm64', '2.36.1', []],
  ['6.1.21-v8+', '2.40', []],
  ['5.4.0-150-generic', '2.34', ['Linux 5.4.0 to 5.10', 'util-linux 2.34 to 2.36.1']],
  ['5.15.0', '2.36', ['util-linux 2.36 to 2.36.1']],
])('Linux %s with util-linux %s needs %j', (kernel, version, upgrades) => {
  const mount = `mount from util-linux ${version} (libmount ${version}: selinux)`;
  expect(listOutdated(kernel, mount)).toEqual(upgrades);
});

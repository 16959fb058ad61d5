/**
 * `npm test` on a machine that lacks what the tests run against: it says so before any test runs.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** Read here: another user may not see this checkout. */
const SCRIPT = readFileSync(
  join(import.meta.dirname, '../../scripts/install-test-tools.sh'),
  'utf8',
);
const SYSTEM_FOLDERS = ['/bin', '/usr/bin', '/sbin', '/usr/sbin'];

/** A folder with the system's programs but these. */
function folderWithout(...left: readonly string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-programs-'));
  const programs = new Map(
    SYSTEM_FOLDERS.flatMap((place) => readdirSync(place).map((name) => [name, join(place, name)])),
  );
  for (const [name, path] of programs)
    if (!left.includes(name)) symlinkSync(path, join(folder, name));
  return folder;
}

test('where nothing can be installed, what is missing is named, and how to get it', () => {
  const PATH = folderWithout('openssl', 'etcd', 'apt-get');
  const { status, stderr } = spawnSync('/bin/sh', {
    input: SCRIPT,
    env: { PATH },
    encoding: 'utf8',
  });
  expect(stderr).toBe(
    'The tests need these programs, which are missing: etcd openssl\n' +
      "Install them with this system's package manager. Debian's packages are called: etcd-server openssl\n",
  );
  expect(status).toBe(1);
});

test('a user who may not do what the tests do gets the command that may', () => {
  const words = ['--reuid', '65534', '--regid', '65534', '--clear-groups', 'sh'];
  const { status, stderr } = spawnSync('setpriv', words, {
    input: SCRIPT,
    cwd: '/',
    encoding: 'utf8',
  });
  expect(stderr).toContain('sudo env "PATH=$PATH" npm test\n');
  expect(status).toBe(1);
});

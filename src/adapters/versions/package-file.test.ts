import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { readPackage } from './package-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'tendril-package-'));
afterAll(() => rmSync(folder, { recursive: true }));
mkdirSync(join(folder, 'package/dist'), { recursive: true });
writeFileSync(join(folder, 'package/dist/tendril.js'), 'program');
writeFileSync(
  join(folder, 'package/package.json'),
  JSON.stringify({ name: 'tendril', version: '2.0.0', os: ['linux'], cpu: ['arm64'] }),
);
symlinkSync('/etc', join(folder, 'link'));

const pack = (...words: string[]) =>
  execFileSync('tar', ['--format=ustar', '-czPf', '-', '-C', folder, ...words]);
const good = pack('package');

test('a package names its version and its platform', async () => {
  const { files, ...facts } = await readPackage(good);
  expect(facts).toEqual({ version: '2.0.0', platform: 'linux-arm64' });
  expect([...files.keys()].sort()).toEqual(['dist/tendril.js', 'package.json']);
});

test('the event loop keeps running while an uncompressed package is read', async () => {
  let turns = 0;
  let next = setImmediate(function count() {
    turns += 1;
    next = setImmediate(count);
  });
  const { files } = await readPackage(gunzipSync(good));
  clearImmediate(next);
  expect(turns).toBeGreaterThanOrEqual(files.size);
});

test.each([
  ['it is truncated', good.subarray(0, -10)],
  ['damaged or incomplete', gzipSync(gunzipSync(good).subarray(0, 1_100))],
  ['not a .tgz file', Buffer.from('!<arch>\ndebian-binary')],
  ['not a tendril package for a specific platform', pack('package/package.json')],
  ['unpacks to over', gzipSync(Buffer.alloc(limits.packageBytes + 1), { level: 1 })],
  [
    'package/../tendril.js is not a plain file',
    pack('--transform=s,dist,..,', 'package/dist/tendril.js'),
  ],
  ['package/link is not a plain file', pack('--transform=s,^link,package/link,', 'link')],
])('a bad package is refused: %s', async (reason, packed) => {
  await expect(readPackage(packed)).rejects.toThrow(reason);
});

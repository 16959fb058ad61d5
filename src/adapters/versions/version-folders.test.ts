import { chmodSync, chownSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PROGRAM_PATH, VersionFolders } from './version-folders.ts';

const FILES = new Map([[PROGRAM_PATH, Buffer.from('program')]]);

async function withCurrent(version: string) {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-versions-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const folders = new VersionFolders(directory);
  await folders.unpack(version, FILES);
  await folders.makeCurrent(version);
  return { directory, folders };
}

test('upgrade/atomic-switch: a version that is only unpacked is not the current one', async () => {
  const { directory, folders } = await withCurrent('1.0.0');
  await folders.unpack('2.0.0', FILES);
  expect(folders.current()).toBe('1.0.0');
  await folders.keepOnly('1.0.0');
  expect(readdirSync(join(directory, 'versions'))).toEqual(['1.0.0', 'current']);
});

test('every file of a large package is unpacked, and a failed write is reported', async () => {
  const { directory, folders } = await withCurrent('1.0.0');
  const names = Array.from({ length: 40 }, (_, at) => `lib/${at % 3}/${at}`);
  await folders.unpack('2.0.0', new Map(names.map((name) => [name, Buffer.from(name)])));
  const read = (name: string) => readFileSync(join(directory, 'versions/2.0.0', name), 'utf8');
  expect(names.map(read)).toEqual(names);
  const overFolder = folders.unpack('2.0.0', new Map([['lib', Buffer.from('')]]));
  await expect(overFolder).rejects.toMatchObject({ code: 'EISDIR' });
});

test('no program is started from a directory that another user can write', async () => {
  const { directory, folders } = await withCurrent('1.0.0');
  chmodSync(directory, 0o777);
  expect(folders.current()).toBeNull();
  chmodSync(directory, 0o700);
  chownSync(directory, 65_534, 65_534);
  expect(folders.current()).toBeNull();
});

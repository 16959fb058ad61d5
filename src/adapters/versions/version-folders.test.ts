import { chmodSync, chownSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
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

test('no program is started from a directory that another user can write', async () => {
  const { directory, folders } = await withCurrent('1.0.0');
  chmodSync(directory, 0o777);
  expect(folders.current()).toBeNull();
  chmodSync(directory, 0o700);
  chownSync(directory, 65_534, 65_534);
  expect(folders.current()).toBeNull();
});

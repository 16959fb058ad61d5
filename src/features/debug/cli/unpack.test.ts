import { execFileSync, spawn } from 'node:child_process';
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ArchiveContents, archiveOf } from '../../../../test/rig/archives.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { readTar, writeTar } from '../../../formats/tar.ts';
import { pack } from './pack.ts';
import { unpack } from './unpack.ts';

let folder: string;
let skipped: string[];
const at = (path: string) => join(folder, path);
const receive = (archive: AsyncIterable<Uint8Array>) =>
  unpack(readTar(archive), at('copy'), (path) => skipped.push(path));

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tendril-copy-'));
  skipped = [];
  mkdirSync(at('outside'));
  writeFileSync(at('outside/key'), 'secret');
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each(['gnu', 'pax', 'ustar'])(
  'reads what tar writes as %s, and the reverse',
  async (format) => {
    const deep = `from/${'grüner-ordner/'.repeat(10)}`;
    mkdirSync(at(deep), { recursive: true });
    writeFileSync(at(`${deep}run`), 'x'.repeat(70_000), { mode: 0o755 });
    writeFileSync(at('from/empty'), '');
    linkSync(at('from/empty'), at('from/same'));
    await receive(spawn('tar', ['-c', `--format=${format}`, '-C', folder, './from']).stdout);
    const guard = await UploadGuard.open({
      cwd: folder,
      home: folder,
      env: {},
      stderr: process.stderr,
    });
    const input = await buffer(writeTar(pack(guard, at('copy'), 'back', () => undefined)));
    execFileSync('tar', ['-x', '-C', folder], { input });
    execFileSync('diff', ['-r', at('from'), at('back')]);
    expect(statSync(at(`${deep.replace('from', 'back')}run`)).mode & 0o100).toBe(0o100);
  },
);

const symlink = (target: string) => ({ kind: 'symlink', target }) as const;

test.each<[string, () => ArchiveContents]>([
  ['a parent folder', () => ({ a: null, 'a/../outside/key': 'evil' })],
  ['an absolute path', () => ({ a: null, [at('outside/key')]: 'evil' })],
  ['a second name at the top', () => ({ a: 'asked for', outside: null, 'outside/key': 'evil' })],
  [
    'a path through its own link',
    () => ({ a: null, 'a/l': symlink('../outside'), 'a/l/key': 'x' }),
  ],
  ['a link at the top', () => ({ a: symlink('outside'), 'a/key': 'evil' })],
  ['a hard link', () => ({ a: null, 'a/l': { kind: 'hardlink', target: 'a/../outside/key' } })],
])('unpack/stay-inside-target: refuses an archive with %s', async (_name, contents) => {
  await expect(receive(archiveOf(contents()))).rejects.toMatchObject({ code: 'copy_failed' });
  expect(readFileSync(at('outside/key'), 'utf8')).toBe('secret');
  expect(readdirSync(folder).filter((name) => name !== 'copy')).toEqual(['outside']);
});

test.each(['a/folder/key', 'a/file'])(
  'unpack/stay-inside-target: %s does not follow a link that was there',
  async (path) => {
    mkdirSync(at('copy'));
    symlinkSync('../outside', at('copy/folder'));
    symlinkSync('../outside/key', at('copy/file'));
    await expect(receive(archiveOf({ a: null, [path]: 'evil' }))).rejects.toThrow(
      /exists on this machine and is not a/,
    );
    expect(readFileSync(at('outside/key'), 'utf8')).toBe('secret');
  },
);

test('skips links and devices, and drops the setuid bit', async () => {
  const others = { 'a/link': symlink('/etc'), 'a/device': { kind: 'other' } } as const;
  await receive(archiveOf({ a: null, ...others, 'a/run': { mode: 0o4700 } }));
  expect([readdirSync(at('copy')), skipped]).toEqual([['run'], ['a/link', 'a/device']]);
  expect(statSync(at('copy/run')).mode & 0o7777).toBe(0o700);
});

test('unpack/replace-when-complete: an incomplete archive leaves the older file', async () => {
  writeFileSync(at('copy'), 'older');
  const half = (await buffer(archiveOf({ a: 'x'.repeat(5_000) }))).subarray(0, 3_000);
  await expect(receive(Readable.from([half]))).rejects.toThrow('the archive is incomplete');
  expect(readFileSync(at('copy'), 'utf8')).toBe('older');
  expect(readdirSync(folder)).toEqual(['copy', 'outside']);
});

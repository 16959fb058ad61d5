import {
  existsSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { TmpfsSecretFiles } from './secret-files.ts';

let memory: string;
let files: TmpfsSecretFiles;
beforeEach(() => {
  memory = mkdtempSync('/dev/shm/tendril-test-');
  files = new TmpfsSecretFiles('n1', [memory]);
});
afterEach(() => rmSync(memory, { recursive: true }));

const file = (path: string, text: string) => ({ path, text, onChange: 'none' as const });
const OWNER = { uid: 2_013_265_999, gid: 2_013_265_999 };

test('only the user of the instance can read its files, and it can add none', () => {
  const { folders } = files.write('web-1', [file('conf/a', '1'), file('b/c', '2')], OWNER);
  expect(folders.map(({ path }) => path)).toEqual(['conf', 'b']);
  const [conf = expect.fail('a folder')] = folders;
  const { uid, gid, mode } = lstatSync(join(conf.source, 'a'));
  expect([uid, gid, mode & 0o777]).toEqual([OWNER.uid, OWNER.gid, 0o400]);
  for (const folder of [conf.source, join(memory, 'n1/web-1')]) {
    const found = lstatSync(folder);
    expect([found.uid, found.gid, found.mode & 0o777]).toEqual([0, OWNER.gid, 0o750]);
  }
});

test('any user of a container can read them, but no other user of the machine', () => {
  const { folders } = files.write('web-1', [file('/etc/app/a', '1')], null);
  const [app = expect.fail('a folder')] = folders;
  expect(lstatSync(join(app.source, 'a')).mode & 0o777).toBe(0o444);
  expect(lstatSync(app.source).mode & 0o777).toBe(0o755);
  expect(lstatSync(join(memory, 'n1/web-1')).mode & 0o777).toBe(0o700);
});

test('a change writes only changed files, removes others, and keeps the folder', () => {
  const before = files.write('web-1', [file('conf/a', '1'), file('conf/b', '2')], OWNER);
  const next = [file('conf/a', '1'), file('conf/c', '3')];
  const after = files.write('web-1', next, OWNER);
  expect(after).toEqual({ folders: before.folders, changed: [file('conf/c', '3')] });
  const { source = '' } = after.folders[0] ?? {};
  expect(readdirSync(source).sort()).toEqual(['a', 'c']);
  expect(readFileSync(join(source, 'c'), 'utf8')).toBe('3');
});

test('reads only the start of a file that the instance has made huge', () => {
  const write = () => files.write('web-1', [file('conf/a', '1')], OWNER);
  truncateSync(join(write().folders[0]?.source ?? '', 'a'), 2 ** 28);
  const readBytes = () => Number(/rchar: (\d+)/.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
  const before = readBytes();
  expect(write().changed).toHaveLength(1);
  expect(readBytes() - before).toBeLessThan(2 ** 27);
});

test('removes the files of a stopped instance, and after a restart those of unknown instances', () => {
  for (const id of ['web-1', 'web-2', 'web-3']) files.write(id, [file('a/b', '1')], null);
  files.remove('web-1');
  new TmpfsSecretFiles('n1', [memory]).keepOnly(new Set(['web-2']));
  expect(readdirSync(join(memory, 'n1'))).toEqual(['web-2']);
  new TmpfsSecretFiles('n2', [memory]).keepOnly(new Set());
  expect(readdirSync(join(memory, 'n1'))).toEqual(['web-2']);
  files.remove('web-2');
  expect(readdirSync(memory)).toEqual([]);
});

test('without a tmpfs it writes nothing, and says what is missing', () => {
  const disk = join(mkdtempSync(join(tmpdir(), 'tendril-disk-')), 'secrets');
  const onDisk = new TmpfsSecretFiles('n1', [disk]);
  const write = () => onDisk.write('web-1', [file('conf/a', '1')], null);
  expect(write).toThrow(`the node has none at ${disk}`);
  expect(existsSync(disk)).toBe(false);
  rmSync(join(disk, '..'), { recursive: true });
});

import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { EXIT_FILE, readExitCode } from './exit-file.ts';
import { writeInstanceFiles } from './instance-files.ts';

let folder: string;
let outside: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tendril-files-'));
  outside = mkdtempSync(join(tmpdir(), 'tendril-files-'));
});
afterEach(() => {
  for (const path of [folder, outside]) rmSync(path, { recursive: true });
});

const file = (path: string, text: string) => ({ path, text, onChange: 'restart' as const });

test('writes only changed files', () => {
  const files = [file('conf/a', '1'), file('b', '2')];
  expect(writeInstanceFiles(folder, files, null)).toEqual(files);
  expect(writeInstanceFiles(folder, files, null)).toEqual([]);
  expect(writeInstanceFiles(folder, [file('conf/a', '3'), file('b', '2')], null)).toEqual([
    file('conf/a', '3'),
  ]);
  expect(readFileSync(join(folder, 'conf/a'), 'utf8')).toBe('3');
  expect(readdirSync(join(folder, 'conf'))).toEqual(['a']);
});

test('reads only the start of a file that the instance has made huge', () => {
  for (const name of ['a', EXIT_FILE]) {
    writeFileSync(join(folder, name), '1\n');
    truncateSync(join(folder, name), 2 ** 28);
  }
  const readBytes = () => Number(/rchar: (\d+)/.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
  const before = readBytes();
  expect(writeInstanceFiles(folder, [file('a', '1\n')], null)).toHaveLength(1);
  expect(readExitCode({ own: folder, work: folder })).toBeNull();
  expect(readBytes() - before).toBeLessThan(2 ** 27);
});

test('follows no link of the instance', () => {
  symlinkSync(outside, join(folder, 'conf'));
  expect(() => writeInstanceFiles(folder, [file('conf/a', '1')], null)).toThrow('conf/a');
  symlinkSync(join(outside, 'b'), join(folder, 'b'));
  writeInstanceFiles(folder, [file('b', '2')], null);
  expect(lstatSync(join(folder, 'b')).isSymbolicLink()).toBe(false);
  expect(readdirSync(outside)).toEqual([]);
});

test('reports which file cannot be written', () => {
  mkdirSync(join(folder, 'a'));
  chmodSync(join(folder, 'a'), 0o700);
  expect(() => writeInstanceFiles(folder, [file('a', '1')], null)).toThrow('the file a');
  expect(() => writeInstanceFiles(folder, [file('/etc/a', '1')], null)).toThrow(
    'relative to the working directory',
  );
});

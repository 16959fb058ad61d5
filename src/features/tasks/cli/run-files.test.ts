import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { filesToSend } from './run-files.ts';

const cwd = mkdtempSync(join(tmpdir(), 'tendril-run-files-'));
afterAll(() => rmSync(cwd, { recursive: true }));
mkdirSync(join(cwd, 'app'));
for (const file of ['train.py', 'data.csv', 'python3', 'app/main.py'])
  writeFileSync(join(cwd, file), '');

test.each([
  ['python3 train.py --fast', [], ['train.py']],
  ['python3 ./train.py', ['data.csv'], ['data.csv', 'train.py']],
  ['./train.py missing.csv', [], ['train.py']],
  ['python3 app/main.py', ['app/'], ['app']],
  ['ls . .. /etc', [], []],
])('for "%s" and --with %s, sends %s', (command, named, sent) => {
  expect(filesToSend({ cwd }, command.split(' '), named)).toEqual(sent);
});

/** The coverage report maps what child processes executed in a minified bundle to source lines. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';

const STEP = join(import.meta.dirname, '../scripts/steps/coverage.mjs');
const PROGRAM = `const word: string | undefined = process.argv[2];
if (word === 'first')
  console.log('only the first process');
if (word === 'second')
  console.log('only the second process');
if (word === 'third')
  console.log('only the test itself');
if (word === 'fourth')
  console.log('never');
console.log('always');
`;

test('a line is covered if a test or any child process has executed it', async () => {
  const root = mkdtempSync(join(tmpdir(), 'tendril-coverage-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const path = join(root, 'main.ts');
  writeFileSync(path, PROGRAM);
  const outfile = join(root, 'dist/main.mjs');
  await build({ entryPoints: [path], outfile, minify: true, sourcemap: 'external' });
  const profiles = join(root, 'profiles');
  for (const word of ['first', 'second'])
    execFileSync(process.execPath, [outfile, word], { env: { NODE_V8_COVERAGE: profiles } });

  const { ChildCoverage, formatFolders, formatLcov, mergeCoverage } = await import(STEP);
  const children = new ChildCoverage(join(root, 'dist'));
  children.collect(profiles);
  const statementMap = [3, 5, 7, 9, 10].map((line) => ({ start: { line } }));
  const inWorkers = { [path]: { path, statementMap, s: [0, 0, 1, 0, 0] } };
  const files = mergeCoverage(inWorkers, children.findExecutedLines(), root);

  expect(formatLcov(files)).toBe(
    'SF:main.ts\nDA:3,1\nDA:5,1\nDA:7,1\nDA:9,0\nDA:10,1\nend_of_record\n',
  );
  expect(formatFolders(files)).toMatch(/^\. +5 +20\.0 % +80\.0 %$/m);
});

/** Runs scripts/test.mjs in a small checkout of its own: tiers, retries and the report. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './tidy/source-files.ts';

const PASSES = "test('works', () => {});";
const FAILS = "test('works', () => expect(1).toBe(2));";
const FAILS_ONCE = "test('works', () => expect(isFirstRun).toBe(false));";

/** `tests`: the body of each test file, by its path without `.test.ts`. */
function runInCheckout(flags: readonly string[], tests: Readonly<Record<string, string>>) {
  const checkout = mkdtempSync(join(tmpdir(), 'tendril-checkout-'));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(checkout, path)), { recursive: true });
    writeFileSync(join(checkout, path), text);
  };
  for (const path of ['scripts', 'vitest.config.ts', 'package.json', 'test/rig/series.ts'])
    cpSync(join(root, path), join(checkout, path), { recursive: true });
  mkdirSync(join(checkout, 'node_modules'));
  symlinkSync(join(root, 'node_modules/vitest'), join(checkout, 'node_modules/vitest'));
  for (const path of ['runs', 'src/empty', 'web/empty']) write(path, '');
  for (const [name, body] of Object.entries(tests))
    write(
      `${name}.test.ts`,
      `import { appendFileSync, readFileSync } from 'node:fs';
       import { beforeAll, expect, test } from 'vitest';
       const isFirstRun = !readFileSync('runs', 'utf8').includes('${name}');
       appendFileSync('runs', '${name} ');
       ${body}`,
    );
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['scripts/test.mjs', ...flags, '--only', 'tests'],
    {
      cwd: checkout,
      encoding: 'utf8',
      env: { NODE_EXTRA_CA_CERTS: '/dev/null', TMPDIR: checkout },
    },
  );
  const runs = readFileSync(join(checkout, 'runs'), 'utf8').trim().split(' ').sort();
  return { status, stdout, stderr, runs, lastLine: stdout.trimEnd().split('\n').at(-1) };
}

const ONE_OF_EACH = {
  'src/core/a':
    "test('starts fast', () => expect(process.env.NODE_EXTRA_CA_CERTS).toBeUndefined());",
  'src/adapters/docker/a': PASSES,
  'test/e2e/a': PASSES,
  'test/journeys/a': `import { series } from '../rig/series.ts';
    test.each(Array(series(1, 20)).fill(0))('a seed', () => {});`,
  'test/faults/a': PASSES,
  'test/security/a': PASSES,
  'test/long/a': PASSES,
};

test.each([
  [['--fast'], 1, ['src/core/a']],
  [[], 4, ['src/adapters/docker/a', 'src/core/a', 'test/e2e/a', 'test/journeys/a']],
  [['--faults'], 2, ['test/faults/a', 'test/security/a']],
  [['--long'], 21, ['test/journeys/a', 'test/long/a']],
])('the flags %j run the folders of their tier', (flags, passed, runs) => {
  const run = runInCheckout(flags, ONE_OF_EACH);
  expect(run).toMatchObject({ status: 0, runs, lastLine: `${passed} passed, 0 failed` });
  expect(run.stdout).toMatch(/Slowest files:\n +\d+\.\d s {2}\S+a\.test\.ts\n/);
});

test('a test file in a folder without a tier is an error', () => {
  const { status, stderr } = runInCheckout([], { 'test/new/a': PASSES });
  expect(stderr).toContain('test/new/a.test.ts is in no tier');
  expect(status).toBe(1);
});

test('an end-to-end file that passes when retried is listed as flaky', () => {
  const run = runInCheckout([], {
    'test/e2e/a': FAILS_ONCE,
    'test/e2e/b': `beforeAll(() => { if (isFirstRun) throw new Error('no port'); }); ${PASSES}`,
    'test/e2e/c': PASSES,
  });
  expect(run).toMatchObject({ status: 0, lastLine: '3 passed, 0 failed' });
  expect(run.runs).toEqual(['a', 'a', 'b', 'b', 'c'].map((name) => `test/e2e/${name}`));
  const flaky = run.stdout.split('Flaky')[1];
  expect(flaky).toContain('test/e2e/a.test.ts: failed: works');
  expect(flaky).toContain('test/e2e/b.test.ts: error: no port');
});

test('an end-to-end file is retried only once, and a security test never', () => {
  const run = runInCheckout(['--faults'], {
    'test/broken/a': FAILS_ONCE,
    'test/faults/a': FAILS,
    'test/security/a': FAILS_ONCE,
  });
  expect(run).toMatchObject({ status: 1, lastLine: '0 passed, 3 failed' });
  expect(run.runs).toEqual(['test/broken/a', 'test/faults/a', 'test/faults/a', 'test/security/a']);
  expect(run.stdout).not.toContain('Flaky');
});

test('a successful retry hides no failure of a journey, a simulation or a unit test', () => {
  const run = runInCheckout([], {
    'src/core/a': FAILS_ONCE,
    'src/core/b': `test('leaks', async () => {
      Promise.reject(new Error('unhandled'));
      await new Promise(setImmediate);
    });`,
    'test/e2e/a': FAILS_ONCE,
    'test/journeys/a': FAILS_ONCE,
    'test/sim/a': FAILS_ONCE,
  });
  expect(run).toMatchObject({ status: 1, lastLine: '2 passed, 4 failed' });
  expect(run.runs).toHaveLength(6);
});

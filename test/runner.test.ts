/** Runs scripts/test.mjs in a small checkout of its own: tiers, shards, retries and the report. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './tidy/source-files.ts';

const PASSES = "test('works', () => {});";
const FAILS = "test('works', () => expect(1).toBe(2));";
const FAILS_ONCE = "test('works', () => expect(isFirstRun).toBe(false));";
const GIT = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();

/** The body of each test file, by its path without `.test.ts`. */
type Tests = Readonly<Record<string, string>>;

/** A repository with this checkout's scripts, on a machine that has no other program than Git. */
function createCheckout(tests: Tests) {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-checkout-'));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  };
  const data = ['package.json', 'src/core/base/programs/oldest-versions.json'];
  for (const path of ['scripts', 'vitest.config.ts', 'test/rig/series.ts', ...data])
    cpSync(join(root, path), join(folder, path), { recursive: true });
  for (const path of ['runs', 'src/empty', 'web/empty', 'test/long/empty', 'node_modules/empty'])
    write(path, '');
  write('.gitignore', `${readFileSync(join(root, '.gitignore'))}\n/runs\n`);
  symlinkSync(join(root, 'node_modules/vitest'), join(folder, 'node_modules/vitest'));
  symlinkSync(GIT, join(folder, 'node_modules/git'));
  for (const [name, body] of Object.entries(tests))
    write(
      `${name}.test.ts`,
      `import { appendFileSync, readFileSync } from 'node:fs';
       import { beforeAll, expect, test } from 'vitest';
       const isFirstRun = !readFileSync('runs', 'utf8').includes('${name}');
       appendFileSync('runs', '${name} ');
       ${body}`,
    );
  const commit = () => {
    const script = `git init -q && git add -A &&
      git -c user.name=test -c user.email=test@example.test -c commit.gpgsign=false commit -qm test`;
    execFileSync('sh', ['-c', script], { cwd: folder });
  };
  commit();

  const env = {
    NODE_EXTRA_CA_CERTS: '/dev/null',
    PATH: join(folder, 'node_modules'),
    TMPDIR: join(folder, 'node_modules'),
  };
  /** `runs`: the files that this command has run, sorted. */
  const run = (...words: string[]) => {
    const before = readFileSync(join(folder, 'runs'), 'utf8').length;
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ['scripts/test.mjs', ...words, '--own-node', '--only', 'tests'],
      { cwd: folder, encoding: 'utf8', env },
    );
    const runs = readFileSync(join(folder, 'runs'), 'utf8').slice(before).match(/\S+/g) ?? [];
    const lastLine = stdout.trimEnd().split('\n').at(-1);
    return { status, stdout, stderr, runs: runs.sort(), lastLine };
  };
  return { write, commit, run, env };
}

const runInCheckout = (words: readonly string[], tests: Tests) =>
  createCheckout(tests).run(...words);

const ONE_OF_EACH = {
  'src/core/a':
    "test('starts fast', () => expect(process.env.NODE_EXTRA_CA_CERTS).toBeUndefined());",
  'src/adapters/docker/a': PASSES,
  'test/e2e/a': PASSES,
  'test/conformance/a': `import { series } from '../rig/series.ts';
    test.each(Array(series(1, 20)).fill(0))('a round', () => {});`,
  'test/faults/a': PASSES,
  'test/security/a': PASSES,
  'test/long/data/a': "import '../../conformance/a.test.ts';",
};

test.each([
  [['--fast'], 1, ['src/core/a']],
  [[], 4, ['src/adapters/docker/a', 'src/core/a', 'test/conformance/a', 'test/e2e/a']],
  [['--faults'], 2, ['test/faults/a', 'test/security/a']],
  [['--long'], 20, ['test/conformance/a', 'test/long/data/a']],
  [['./test/long/', 'core/'], 21, ['src/core/a', 'test/conformance/a', 'test/long/data/a']],
])('the arguments %j run their files, and say on which Node', (words, passed, runs) => {
  const run = runInCheckout(words, ONE_OF_EACH);
  expect(run).toMatchObject({ status: 0, runs, lastLine: `${passed} passed, 0 failed` });
  expect(run.stdout).toMatch(/Slowest files:\n +\d+\.\d s {2}\S+a\.test\.ts\n/);
  expect(run.stdout).toContain(`on Node ${process.versions.node} (`);
});

test.each([
  [[], 'test/new/a', 'test/new/a.test.ts is in no tier'],
  [[], 'test/long/a', 'test/long/a.test.ts is in no shard'],
  [['--long', 'data', 'dta'], 'test/long/data/a', 'No test file of this tier matches "dta"'],
  [['--resume'], 'test/e2e/a', 'Only the long tier stores results'],
  [['--resum'], 'test/e2e/a', "Unknown option '--resum'"],
])('with %j and %s, nothing runs: %s', (words, file, message) => {
  const run = runInCheckout(words, { [file]: PASSES });
  expect(run).toMatchObject({ status: 2, runs: [], stderr: expect.stringContaining(message) });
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
    'test/conformance/a': FAILS_ONCE,
    'test/sim/a': FAILS_ONCE,
  });
  expect(run).toMatchObject({ status: 1, lastLine: '2 passed, 4 failed' });
  expect(run.runs).toHaveLength(6);
});

test('--resume runs only the long files that have not passed on this code', () => {
  const [a, b, c] = ['test/long/data/a', 'test/long/fleet/data', 'test/long/fleet/journey'];
  const checkout = createCheckout({ [a]: PASSES, [b]: FAILS_ONCE, [c]: FAILS_ONCE });
  const resume = (...words: string[]) => checkout.run('--long', '--resume', ...words);
  expect(checkout.run('--long', 'data')).toMatchObject({ status: 0, runs: [a] });
  expect(resume()).toMatchObject({ status: 1, runs: [b, b, c], lastLine: '2 passed, 1 failed' });

  const last = resume();
  expect(last).toMatchObject({ status: 0, runs: [c], lastLine: '3 passed, 0 failed' });
  expect(last.stdout).toContain('fleet: 2 of 2 files passed, 1 of them earlier');
  for (const path of [b, c])
    expect(last.stdout.split('Flaky')[1]).toContain(`${path}.test.ts: failed: works`);

  for (const change of [
    () => checkout.write('src/empty', 'edited'),
    () => checkout.write('src/new', 'untracked'),
    checkout.commit,
    () => Object.assign(checkout.env, { TENDRIL_JOURNEY_ROUNDS: '4' }),
  ]) {
    change();
    expect(resume('data').runs).toEqual([a]);
  }
});

test('a result is not stored if the code has changed during the run', () => {
  const edits = `if (isFirstRun) appendFileSync('src/empty', 'edited'); ${PASSES}`;
  const checkout = createCheckout({ 'test/long/data/a': edits });
  expect(checkout.run('--long').stderr).toContain('not stored');
  checkout.write('src/empty', '');
  expect(checkout.run('--long', '--resume').runs).toEqual(['test/long/data/a']);
});

test('an interrupted run starts nothing more, and keeps the results that it has', () => {
  // The second file takes all slots, so the three run one after another.
  const [a, b, c] = ['test/long/a/a', 'test/long/b/busy-leader', 'test/long/c/c'];
  const kills = `if (isFirstRun) { process.kill(process.ppid, 'SIGKILL'); process.exit(); }`;
  const checkout = createCheckout({ [a]: PASSES, [b]: kills + PASSES, [c]: PASSES });
  expect(checkout.run('--long')).toMatchObject({ status: 1, runs: [a, b] });
  expect(checkout.run('--long', '--resume')).toMatchObject({ status: 0, runs: [b, c] });
});

test('missing third-party programs are named first, and fail only their shard', () => {
  const run = runInCheckout(['--long'], {
    'test/long/data/a': PASSES,
    'test/long/third-party/a': PASSES,
  });
  expect(run).toMatchObject({ status: 1, runs: ['test/long/data/a'] });
  expect(run.stderr).toMatch(/Debian lacks: .*cosign 3.*SeaweedFS.*\npassed /);
  expect(run.stdout).toContain('third-party: 0 of 1 files passed');
});

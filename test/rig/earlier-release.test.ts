/** Builds commits of a tiny repository, whose packaging script logs each run. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildCommit, COMMIT_CACHE, RELEASED_COMMIT } from './earlier-release.ts';

/** The build fails while the file `broken` exists in the repository. */
function createRepository() {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-history-'));
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...words], {
      cwd: folder,
      encoding: 'utf8',
    }).trim();
  const script = `echo run >> ${folder}/runs; [ ! -e ${folder}/broken ] && mkdir -p package/bin &&
    echo program > package/bin/tendril && tar -czf p.tgz package && echo $PWD/p.tgz`;
  mkdirSync(join(folder, 'scripts'));
  writeFileSync(
    join(folder, 'scripts/package.mjs'),
    `import { execSync } from 'node:child_process';
    execSync(${JSON.stringify(script)}, { stdio: 'inherit' });`,
  );
  git('init', '--quiet');
  git('add', '.');
  for (const subject of ['first', 'second']) git('commit', '--allow-empty', '-m', subject);
  const cached = join(COMMIT_CACHE, git('rev-parse', 'HEAD'));
  onTestFinished(() => {
    for (const path of [folder, cached, `${cached}.lock`])
      rmSync(path, { recursive: true, force: true });
  });
  return { cached, folder, git };
}

test('parallel callers share one build, which other users can read', async () => {
  const { folder } = createRepository();
  const [first, second] = await Promise.all([
    buildCommit('HEAD', folder),
    buildCommit('HEAD', folder),
  ]);
  expect(second).toEqual(first);
  expect(readFileSync(join(folder, 'runs'), 'utf8')).toBe('run\n');
  expect(readFileSync(first.program, 'utf8')).toBe('program\n');
  expect(statSync(dirname(first.tarball)).mode & 0o777).toBe(0o755);
});

test('a failed build publishes nothing, and the next one ignores leftovers', async () => {
  const { cached, folder } = createRepository();
  writeFileSync(join(folder, 'broken'), '');
  await expect(buildCommit('HEAD', folder)).rejects.toThrow();
  expect(existsSync(cached)).toBe(false);

  rmSync(join(folder, 'broken'));
  mkdirSync(`${cached}.partial/result/leftover`, { recursive: true });
  await buildCommit('HEAD', folder);
  expect([`${cached}.partial`, `${cached}/leftover`].filter(existsSync)).toEqual([]);
});

test('the error for a missing commit says how to get it', async () => {
  const { folder, git } = createRepository();
  await expect(buildCommit(RELEASED_COMMIT, folder)).rejects.toThrow('with `git fetch`');
  git('clone', '--quiet', '--depth=1', `file://${folder}`, 'shallow');
  await expect(buildCommit(RELEASED_COMMIT, join(folder, 'shallow'))).rejects.toThrow(
    'git fetch --unshallow',
  );
});

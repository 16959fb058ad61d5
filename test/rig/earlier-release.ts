/** Earlier versions of Tendril, built from the repository's history once for each machine. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll } from 'vitest';
import { npmEnv } from './npm-env.ts';

const run = promisify(execFile);

/** Release 0.1.0, with protocol 1 and data format 4. */
export const RELEASED_COMMIT = 'ecf4fd92e0ec093e7c6c0ba2f33e4b65aee31e51';

/** For the hook that calls `buildCommit`: a machine's first call installs dependencies. */
export const BUILD_LIMIT_MS = 900_000;

const REPOSITORY = join(import.meta.dirname, '../..');
export const COMMIT_CACHE = '/var/cache/tendril-tests/commits';

export interface CommitBuild {
  /** The commit's `bin/tendril`. */
  readonly program: string;
  /** Its package without Node, for `tendril upgrade --file`. Copy it before `changePackage`. */
  readonly tarball: string;
}

/** `commit` is anything that Git resolves to a commit, such as an abbreviated hash. */
export async function buildCommit(commit: string, repository = REPOSITORY): Promise<CommitBuild> {
  const hash = await resolveCommit(commit, repository);
  const folder = join(COMMIT_CACHE, hash);
  await run('sh', [join(import.meta.dirname, 'build-commit.sh'), repository, hash, folder], {
    env: { ...npmEnv(), NODE: process.execPath },
  });
  return { program: join(folder, 'package/bin/tendril'), tarball: join(folder, 'package.tgz') };
}

/** Builds the released commit before the tests of the calling file, which sets the paths. */
export function useEarlierRelease(): CommitBuild {
  const release = { program: '', tarball: '' };
  beforeAll(async () => {
    Object.assign(release, await buildCommit(RELEASED_COMMIT));
  }, BUILD_LIMIT_MS);
  return release;
}

async function resolveCommit(commit: string, repository: string): Promise<string> {
  const revParse = async (...words: string[]) =>
    (await run('git', ['-C', repository, 'rev-parse', ...words])).stdout.trim();
  try {
    return await revParse('--verify', '--end-of-options', `${commit}^{commit}`);
  } catch (cause) {
    const isShallow = await revParse('--is-shallow-repository').catch(() => null);
    const advice =
      isShallow === null
        ? 'Git cannot read it as a repository. Install Git, and run the tests in a full clone.'
        : isShallow === 'true'
          ? 'It is a shallow clone. Run `git fetch --unshallow` there.'
          : 'Fetch the branch that has this commit with `git fetch`.';
    throw new Error(`Commit ${commit} is not in ${repository}. ${advice}`, { cause });
  }
}

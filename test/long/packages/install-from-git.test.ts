/**
 * npm installs the last commit of this checkout from Git, as docs/how-to/installing.md says. It
 * takes the dependencies from npm's cache or the registry.
 */
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { npmEnv } from '../../rig/npm-env.ts';
import { root } from '../../tidy/source-files.ts';

const run = promisify(execFile);

const SERVICE = `apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec: { runtime: process, command: [sleep, '1000000'] }
`;

/** As in a user's shell, without the variables of the npm that runs the tests. */
const env = Object.fromEntries(
  Object.entries(npmEnv()).filter(([name]) => !name.startsWith('npm_')),
);

test.each([
  { form: 'global', flags: ['--global'], modules: 'lib/node_modules', bin: 'bin' },
  { form: 'local', flags: [], modules: 'node_modules', bin: 'node_modules/.bin' },
])(
  'a $form installation runs a service after the clone is deleted',
  async ({ bin, flags, modules }) => {
    const folder = await realpath(await mkdtemp(join(tmpdir(), 'tendril-from-git-')));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const [clone, prefix] = [join(folder, 'clone'), join(folder, 'prefix')];
    await run('git', ['clone', '--quiet', root, clone]);
    await mkdir(prefix);
    const options = ['--prefix', prefix, '--prefer-offline', '--no-audit', ...flags];
    await run('npm', ['install', ...options, `git+file://${clone}`], { cwd: prefix, env });
    await rm(clone, { recursive: true });

    const program = join(prefix, bin, 'tendril');
    expect(await realpath(program)).toBe(join(prefix, modules, 'tendril/bin/tendril'));
    expect((await readdir(join(prefix, modules))).join()).not.toContain('.tendril');

    const edge = await startDeployment({ rootWorks: true, program: () => program });
    onTestFinished(() => edge.close());
    const tendril = (line: string) =>
      run(program, line.split(' '), { cwd: edge.directory, env: edge.env });
    await writeFile(join(edge.directory, 'web.yaml'), SERVICE);
    await tendril('apply -f web.yaml --wait');
    expect((await tendril('exec web -- echo hello')).stdout).toBe('hello\n');
  },
  900_000,
);

/** The package with the command line alone, installed with npm and used against a real root. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { buildPackage } from '../../rig/packages.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const run = promisify(execFile);
let edge: Deployment;
const pathOf = (name: string) => join(edge.directory, name);
const PROGRAM = 'npm prefix/bin/tendril';
const optionsWith = (env: NodeJS.ProcessEnv = { HOME: pathOf('user') }) => ({
  cwd: edge.directory,
  env: { PATH: process.env.PATH, ...env },
});
const tendril = async (line: string, env?: NodeJS.ProcessEnv) =>
  (await run(pathOf(PROGRAM), line.split(' '), optionsWith(env))).stdout;

async function addContext(env?: NodeJS.ProcessEnv): Promise<void> {
  const { server, token } = await edge.target('root');
  await tendril(`context add hq --server ${server} --token ${token}`, env);
}

beforeAll(async () => {
  edge = await startDeployment({ rootWorks: true });
  const file = await buildPackage('cli', edge.directory);
  const offline = ['--offline', '--cache', pathOf('empty-cache')];
  await run('npm', ['install', '--global', '--prefix', pathOf('npm prefix'), ...offline, file]);
  await addContext();
});
afterAll(() => edge?.close());

test('the package has no native code, and is not limited to a platform', async () => {
  const folder = pathOf('npm prefix/lib/node_modules/tendril-cli');
  expect((await readdir(folder, { recursive: true })).join('\n')).not.toMatch(/\.(node|cache)$/m);
  expect(await readFile(join(folder, 'package.json'), 'utf8')).not.toMatch(
    /"(os|cpu|scripts|dependencies)"/,
  );
});

test('it deploys, debugs, backs up and upgrades', async () => {
  const spec = { runtime: 'process', command: ['sleep', '1000000'] };
  const service = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'web' }, spec };
  await writeFile(pathOf('web.json'), JSON.stringify(service));
  await tendril('apply -f web.json --wait');
  expect(await tendril('exec web -- echo hello')).toBe('hello\n');
  expect(await tendril('doctor')).not.toContain('This machine');
  await tendril('backup setup --key recovery.key');
  for (const command of ['backup', 'backup fetch'])
    await expect(tendril(`${command} recovery.key`)).rejects.toThrow('contains a recovery key');
  await expect(tendril('backup stauts')).rejects.toThrow('did you mean backup status?');
  await tendril('backup hq.age');
  const withoutNode = await buildPackage('npm', edge.directory);
  expect(await tendril(`upgrade --file ${withoutNode}`)).toContain('1 unchanged');
  await expect(tendril(`package put ${withoutNode}`)).rejects.toThrow(/not\s+contain\s+Node/);
});

test('it serves the dashboard', async () => {
  const proxy = spawn(pathOf(PROGRAM), ['dashboard'], optionsWith());
  onTestFinished(() => void proxy.kill());
  const [link] = await once(proxy.stdout, 'data');
  expect(await (await fetch(String(link).trim())).text()).toContain('assets/');
});

test.each(['up', 'restore hq.age', 'doctor --local'])('it refuses %s', async (line) => {
  await expect(tendril(line)).rejects.toThrow(/needs a full\s+installation/);
});

test('if Node reports Windows, contexts are stored in the user profile', async () => {
  await writeFile(
    pathOf('windows.cjs'),
    "Object.defineProperty(process, 'platform', { value: 'win32' })",
  );
  const env = {
    HOME: pathOf('unused'),
    USERPROFILE: pathOf('profile'),
    NODE_OPTIONS: '--require ./windows.cjs',
  };
  await addContext(env);
  expect(await readdir(pathOf('profile/.config/tendril'))).toEqual(['config.yaml']);
  expect(await tendril('get nodes', env)).toContain('root');
});

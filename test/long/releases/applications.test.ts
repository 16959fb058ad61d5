/** A Compose project from its first build to its deletion, at a shop with one box and Docker. */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';

const BASE = 'tendril-test/base:1';
const BOUND_MS = 240_000;
const WAIT = ['--wait', '--timeout', '4m'];
let engine: DockerRig;
let site: Deployment;

beforeAll(async () => {
  engine = await startDockerRig({ own: true });
  await engine.makeBusyboxImage(BASE);
  site = await startDeployment({ env: { DOCKER_HOST: engine.dockerHost } });
  await site.addOrchestrator('ulm', 'root', true);
  const hasNode = async () => (await site.api('root').clusters())[0]?.summary?.nodes === 1;
  await site.until('the root knows the box', hasNode, BOUND_MS);
}, BOUND_MS);

afterAll(async () => {
  await site?.abandon();
  await engine?.stop();
}, BOUND_MS);

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(join(site.directory, 'shop', path)), { recursive: true });
  await writeFile(join(site.directory, 'shop', path), text);
}

async function run(context: string, ...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli('--context', context, ...words);
  expect(exitCode, stdout + stderr).toBe(0);
  return stdout;
}

function writeProject(services: object): Promise<void> {
  const defaults = { update: { provenAfter: '1s' } };
  const file = { 'x-tendril': { perSite: true, labels: { tier: 'shop' }, defaults }, services };
  return write('compose.yaml', JSON.stringify(file));
}

const printing = (file: string) => ({
  command: ['sh', '-c', `cat ${file}; exec sleep 1000000`],
  restart: 'always',
  stop_grace_period: '100ms',
});
const web = { ...printing('/page'), build: 'web' };
const db = { ...printing('/files/prices'), image: BASE, volumes: ['./files:/files'] };
const APPLY = ['apply', '-f', 'shop', ...WAIT];

function untilVersion(version: number): Promise<unknown> {
  const hasWorked = async () =>
    new RegExp(`^${version} +current`, 'm').test(await run('ulm', 'history', 'shop'));
  return site.until(`version ${version} has worked at the site`, hasWorked, BOUND_MS);
}

test('a project is built, seeded, updated, and operated at its offline site', async () => {
  const metadata = { name: 'ulm', labels: { tier: 'shop' } };
  await write(
    '../ulm.json',
    JSON.stringify({ apiVersion: 'tendril/v1', kind: 'Site', metadata, spec: {} }),
  );
  await run('root', 'apply', '-f', 'ulm.json');
  await write('web/Dockerfile', `FROM ${BASE}\nCOPY page /page\n`);
  await write('web/page', 'first page\n');
  await write('files/prices', 'seeded prices\n');
  await writeProject({ db, web, old: { ...printing('/dev/null'), image: BASE } });
  expect(await run('root', ...APPLY, '--yes')).toContain('application/shop is running\n');
  // The lines are in the order of time, and the members start together.
  const lines = (await run('root', 'logs', 'shop')).trimEnd().split('\n');
  expect(lines.sort().join('\n')).toMatch(
    /^ulm\/shop-db-\S+ +\| seeded prices\nulm\/shop-web-\S+ +\| first page$/,
  );
  expect(await run('root', 'apply', '-f', 'shop')).toBe('application/shop unchanged\n');
  await untilVersion(1);

  expect(await run('root', 'diff', '-f', 'shop')).toBe('');
  await write('web/page', 'second page\n');
  const diff = await site.cli('--context', 'root', 'diff', '-f', 'shop');
  expect([diff.exitCode, diff.stdout], diff.stderr).toEqual([
    1,
    expect.stringContaining('shop-web restarts at ulm'),
  ]);
  await writeProject({ db, web });
  expect(await run('root', ...APPLY)).toBe(`application/shop changed
  service/shop-web changed
  service/shop-old removed
application/shop is running
`);
  expect(await run('root', 'exec', 'shop/web', '--', 'cat', '/page')).toBe('second page\n');
  await untilVersion(2);

  const gpu = { deploy: { resources: { reservations: { devices: [{ capabilities: ['gpu'] }] } } } };
  const large = { mem_reservation: '600m' };
  for (const [more, problem] of [
    [gpu, 'gpu'],
    [large, 'memory'],
  ] as const) {
    const many = Array.from({ length: 100 }, (_, at) => [`w${at}`, { image: BASE, ...more }]);
    await writeProject({ db, web, ...Object.fromEntries(many) });
    const { stderr } = await site.cli('--context', 'root', ...APPLY);
    expect(stderr).toMatch(new RegExp(`No known machine meets[^]*${problem}`));
  }

  await writeProject({ db, web, migrate: { image: BASE, command: ['false'] } });
  const failed = await site.cli('--context', 'root', ...APPLY);
  expect(failed.exitCode).not.toBe(0);
  expect(failed.stderr).toMatch(/shop-migrate.*exit/);
  await run('root', 'restart', 'shop/web', ...WAIT);
  const again = await site.cli('--context', 'root', 'rollback', 'shop');
  expect(again.stdout).toContain('unchanged: it has already been rolled back to version 2');

  await site.root.kill();
  expect(await run('ulm', 'get', 'apps', '-o', 'name')).toBe('application/shop\n');
  expect(await run('ulm', 'get', 'services', '-o', 'name')).toBe(
    'service/shop-db\nservice/shop-web\n',
  );
  expect(await run('ulm', 'describe', 'shop')).toContain('  shop/folder-files');
  expect(await run('ulm', 'stop', 'shop')).toBe('application/shop stopped\n');
  expect(await run('ulm', 'start', 'shop', ...WAIT)).toContain('application/shop is running\n');
  expect(await run('ulm', 'logs', 'app', 'shop')).toContain('second page');

  await site.root.start();
  expect(await run('root', 'delete', '-f', 'shop', '--timeout', '4m')).toContain(
    'delete volume shop/folder-files',
  );
}, 900_000);

/** What the orchestrator says about a whole file, with a real site that cannot run containers. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { limits } from '../../src/core/base/limits/limits.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { manifestOf } from '../rig/image-site.ts';

let fleet: Deployment;
beforeAll(async () => {
  fleet = await startDeployment();
  await fleet.addOrchestrator('ulm', 'root', true);
});
afterAll(() => fleet?.close());

function run(words: string, ...documents: object[]) {
  const input = documents.map((one) => JSON.stringify(one)).join('\n---\n');
  return fleet.cliWithInput(input, ...`--context root ${words} -f -`.split(' '));
}

const PROCESS = { runtime: 'process', command: ['sleep', '1d'], resources: { cpu: 0.05 } };

test('a mistyped key in the values of a Site gives a warning', async () => {
  const web = { image: 'web:1', pull_policy: 'never', environment: { VAT: `\${VAT}` } };
  const site = (values: object) => manifestOf('Site', 'hof', { values });
  await run('apply', manifestOf('Site', 'ulm', { values: { VAT: '7' } }), site({ VAT: '19' }));
  const project = await run('apply -p kiosk --per-site', { services: { web } });
  expect([project.exitCode, project.stderr]).toEqual([0, expect.not.stringContaining('VAT')]);
  for (const words of ['apply --dry-run', 'apply'])
    expect((await run(words, site({ VTA: '19' }))).stderr).toMatch(
      /in kiosk, .*the variable VAT is not set, so its value is empty \(at hof\)/,
    );
  expect((await run('apply', site({ VAT: '19' }))).stderr).toBe('');
  await fleet.cli('--context', 'root', 'delete', 'app', 'kiosk');
});

test('a new site is not called skipped if the same file has its secret', async () => {
  const secret = (site: string) =>
    manifestOf('Secret', `key-${site}`, { provides: 'key', site, data: { KEY: site } });
  const till = { ...PROCESS, replicas: 'per-site', secrets: [{ name: 'key' }] };
  await run('apply', secret('ulm'), manifestOf('Service', 'till', till));
  const site = manifestOf('Site', 'graz', {});
  expect((await run('apply --dry-run', site)).stderr).toContain('skips a site: graz');
  expect(await run('apply', site, secret('graz'))).toMatchObject({ exitCode: 0, stderr: '' });
});

test('a config is checked against its service as the same file leaves it', async () => {
  const config = (A: string) => manifestOf('Config', 'menu', { data: { A } });
  const board = (use: object) =>
    manifestOf('Service', 'board', { ...PROCESS, configs: [{ name: 'menu', ...use }] });
  await run('apply', config('short'), board({}));
  const long = config('a'.repeat(limits.envValueBytes + 1));
  expect((await run('apply', long, board({}))).stderr).toContain('give a config a folder');
  expect(await run('apply', long, board({ folder: 'menu' }))).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/config\/menu changed\nservice\/board changed/),
  });
});

test('plan finds a mount at /proc, and a site without a container runtime', async () => {
  const plan = (fields: object, words = '') =>
    run(`plan -p pos${words}`, {
      services: { web: { image: 'web:1', pull_policy: 'never', ...fields } },
      volumes: { data: {} },
    });
  for (const mount of ['data:/proc', '/srv/data:/proc', 'data:/dev/null'])
    expect(await plan({ volumes: [mount] })).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining("it would replace the container's /"),
    });
  for (const words of ['', ' --per-site'])
    expect(await plan({}, words)).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/not placed +pos-web: .*has no node with runtime container/),
    });
});

test('PUT reads the intent of an application', async () => {
  const put = (replicas: number | string, intent = {}) => {
    const resources = [manifestOf('Service', 'web', { ...PROCESS, replicas })];
    const body = manifestOf('Application', 'cafe', { resources, ...intent });
    return fleet.api('root').transport.json('PUT', '/v1/applications/cafe', { body });
  };
  await put('per-site');
  await expect
    .poll(async () => (await fleet.cli('--context', 'root', 'get', 'instances')).stdout, {
      timeout: 30_000,
    })
    .toContain('cafe-web');
  await expect(put(0)).rejects.toMatchObject({ code: 'needs_consent' });
  await expect(put(0, { accept: ['stop-cafe'] })).rejects.toMatchObject({
    details: [{ message: expect.stringContaining('a name from a refusal') }],
  });
  expect(await put(0, { accept: ['stop:cafe'] })).toEqual({ effect: 'changed', name: 'cafe' });
  const { stdout } = await fleet.cli('--context', 'root', 'audit', 'list', 'app/cafe');
  expect(stdout).toMatch(/change +application\/cafe/);
});

test('a removed member that stops slowly does not make --wait skip its site', async () => {
  const slow = { command: ['sh', '-c', 'trap "" TERM; sleep 1d'], stopGrace: '4s' };
  const apply = (members: Record<string, object>) => {
    const resources = Object.entries(members).map(([name, own]) =>
      manifestOf('Service', name, { ...PROCESS, replicas: 'per-site', ...own }),
    );
    return run('apply --wait', manifestOf('Application', 'bar', { resources }));
  };
  for (const site of ['graz', 'hof']) await fleet.cli('--context', 'root', 'delete', 'site', site);
  expect(await apply({ till: {}, music: slow })).toMatchObject({ exitCode: 0 });
  expect(await apply({ till: {} })).toMatchObject({ exitCode: 0 });
  const { stdout } = await fleet.cli('--context', 'ulm', 'get', 'instances');
  expect(stdout).not.toMatch(/^bar-music\S* +RUNNING/m);
});

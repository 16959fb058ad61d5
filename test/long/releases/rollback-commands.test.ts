/** What the commands say and wait for after a rollback, with real processes at two sites. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 120_000 });

const BOUND_MS = 90_000;
const COMMON = { runtime: 'process', update: { provenAfter: '1s' }, stopGrace: '1s' };

let fleet: Deployment;
beforeAll(async () => {
  fleet = await startDeployment();
  for (const site of ['graz', 'ulm']) await fleet.addOrchestrator(site, 'root', true);
});
afterAll(() => fleet?.close());

const manifest = (kind: string, name: string, spec: object, labels = {}) => ({
  apiVersion: 'tendril/v1',
  kind,
  metadata: { name, labels },
  spec,
});

function attempt(line: string, ...manifests: object[]) {
  const input = manifests.map((one) => JSON.stringify(one)).join('\n---\n');
  return fleet.cliWithInput(input, '--context', 'root', ...line.split(' '));
}

async function tendril(line: string, ...manifests: object[]): Promise<string> {
  const { exitCode, stderr, stdout } = await attempt(line, ...manifests);
  expect(exitCode, `${line}: ${stderr}`).toBe(0);
  return stdout;
}

const untilShown = (line: string, pattern: RegExp) =>
  fleet.until(`${line} shows ${pattern}`, async () => pattern.test(await tendril(line)), BOUND_MS);

test('diff shows the config that a rollback has restored, and apply replaces it', async () => {
  const menu = (DISH: string) => manifest('Config', 'menu', { data: { DISH } });
  const spec = { ...COMMON, command: ['sleep', '1d'], configs: [{ name: 'menu' }] };
  const web = manifest('Service', 'web', spec);
  for (const dish of ['soup', 'pie']) await tendril('apply -f - --wait', menu(dish), web);
  await tendril('rollback web --wait');
  const diff = (dish: string) => attempt('diff -f -', menu(dish), web);
  expect(await diff('pie')).toMatchObject({
    exitCode: 1,
    stdout: expect.stringMatching(/^- +DISH: soup\n\+ +DISH: pie\n.*^web restarts at /ms),
  });
  expect((await diff('stew')).stdout).toMatch(/^- +DISH: soup\n\+ +DISH: stew$/m);
  expect((await diff('soup')).stdout).not.toContain('service/web');
  expect(await tendril('apply -f - --wait', menu('pie'), web)).toContain('service/web changed');
  expect(await diff('pie')).toMatchObject({ exitCode: 0, stdout: '' });
});

test('rollback --wait ends at a site that holds a staged release', async () => {
  const waves = [
    { name: 'test', sites: 'name=graz' },
    { name: 'all', approval: 'manual' },
  ];
  const release = (V: string, names: string[], more = {}) => {
    const spec = { ...COMMON, command: ['sleep', '1d'], replicas: 'per-site', env: { V } };
    const resources = names.map((name) => manifest('Service', name, spec));
    return manifest('Application', 'shop', { resources, ...more });
  };
  await tendril('apply -f -', manifest('Site', 'graz', {}, { name: 'graz' }));
  for (const V of ['1', '2']) await tendril('apply -f - --wait', release(V, ['till']));
  await tendril('apply -f -', release('3', ['till', 'added'], { rollout: { waves } }));
  await untilShown('get services --site ulm', /shop-till.*UPDATING/);
  expect(await tendril('rollback shop --site ulm --wait --timeout 60s')).toMatch(
    /rolling back to version 1\n.*shop is running\n$/,
  );
  const instances = await fleet.api('ulm').instances();
  const running = instances.filter((one) => one.state === 'RUNNING' && /^shop/.test(one.service));
  expect(running.map(({ generation }) => generation)).toEqual([1]);
  expect(await tendril('rollback shop --site ulm --wait --timeout 60s')).toContain('is running');
});

test('volumes/no-earlier-migration: the record moves, and is exported, with the data', async () => {
  const release = (schema: number) => {
    const volumes = [{ name: 'data', path: 'data' }];
    const script = `[ "$(cat data/schema || echo 0)" -le ${schema} ] && echo ${schema} >data/schema`;
    const restart = { policy: 'never' };
    const dependsOn = [{ service: 'books-migrate', condition: 'completed' }];
    const resources = [
      manifest('Service', 'migrate', {
        ...COMMON,
        command: ['sh', '-c', script],
        restart,
        volumes,
      }),
      manifest('Service', 'till', { ...COMMON, command: ['sleep', '1d'], dependsOn }),
    ];
    return tendril('apply -f - --wait --yes', manifest('Application', 'books', { resources }));
  };
  const schemaAt = (site: string) =>
    join(fleet.node(site).directory, 'volumes/books-migrate.1/data/schema');
  const untilSkippedAt = (site: string) =>
    untilShown(`get instances --site ${site}`, /books-migrate.*COMPLETED.*skipped: version 2/);
  await release(1);
  await tendril('volume export books-migrate/data 1.tar');
  await release(2);
  await tendril('rollback books --wait');
  const [from = '', to = ''] = existsSync(schemaAt('ulm')) ? ['ulm', 'graz'] : ['graz', 'ulm'];
  await untilSkippedAt(from);
  const [till] = await fleet.api('root').instances('books-till');
  await tendril(`migrate ${till?.id} --to ${to} --wait`);
  await untilSkippedAt(to);

  await tendril('volume export books-migrate/data 2.tar');
  await tendril('volume import books-migrate/data 1.tar --yes --discard-current');
  await untilShown(`get instances --site ${to}`, /books-migrate.*COMPLETED(?!.*skipped)/);
  await tendril('volume import books-migrate/data 2.tar --yes --discard-current');
  await untilSkippedAt(to);
  expect(readFileSync(schemaAt(to), 'utf8')).toBe('2\n');
});

/** Updates of a service at every site, with real programs and a site that is cut off. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, type ProcessSpec, startDeployment } from '../rig/deployment.ts';
import { askWeb, WEB_SPEC } from '../rig/web.ts';

const SITES = ['augsburg', 'garching', 'potsdam'];

let deployment: Deployment;
beforeAll(async () => {
  const clusters = Object.fromEntries(SITES.map((name) => [name, 1]));
  deployment = await startDeployment({ clusters, wires: true });
});
afterAll(() => deployment?.close());

function shop(version: string, more: ProcessSpec = {}): ProcessSpec {
  const update = { provenAfter: '1s', deadline: '20s' };
  return {
    ...WEB_SPEC,
    replicas: 'per-node',
    update,
    env: { VERSION: `${version} at \${cluster.name}` },
    ...more,
  };
}

/** The versions that answer at each site, as users there see them. */
async function versionsAt(sites: readonly string[]): Promise<(string | undefined)[]> {
  return Promise.all(
    sites.map(async (site) => {
      const [instance] = (await deployment.api(site).instances()).filter(
        ({ endpoints, state }) => state === 'RUNNING' && endpoints.length > 0,
      );
      return instance && (await askWeb(instance))?.version;
    }),
  );
}

function answering(version: string, sites: readonly string[]): Promise<boolean> {
  return deployment.until(
    `version ${version} answers at ${sites.join(', ')}`,
    async () => (await versionsAt(sites)).every((one, at) => one === `${version} at ${sites[at]}`),
    30_000,
  );
}

test('a service runs at every site, and its updates pass over a site that is cut off', async () => {
  await deployment.apply('root', 'shop', shop('1'));
  await answering('1', SITES);
  await deployment.running('root', 'shop', 3);
  expect(await deployment.api('root').service('shop')).toMatchObject({ running: 3, wanted: 3 });

  deployment.wire('garching').stall();
  const [away, ...others] = ['garching', 'augsburg', 'potsdam'];
  await deployment.apply('root', 'shop', shop('2'));
  await answering('2', others);
  expect(await versionsAt([away ?? ''])).toEqual(['1 at garching']);
  await deployment.until(
    'the service says which site is missing',
    async () =>
      (await deployment.api('root').service('shop')).reason.startsWith('garching is offline'),
    10_000,
  );
  deployment.wire('garching').heal();
  await answering('2', SITES);

  await deployment.until(
    'version 2 has worked',
    async () => (await deployment.api('root').versions('shop')).at(-1)?.outcome === 'worked',
    10_000,
  );

  // A release that does not work ends at the first site, and is taken back there.
  const broken = shop('3', {
    command: [process.execPath, '--eval', 'process.exit(3)'],
    restart: { backoff: '100ms', maxBackoff: '100ms' },
  });
  await deployment.apply('root', 'shop', broken);
  const failed = await deployment.until(
    'the update has failed',
    async () => (await deployment.api('root').service('shop')).failedUpdate,
    60_000,
  );
  expect(failed.reason).toContain('exited with code 3');
  await answering('2', SITES);

  const back = await deployment.cli('rollback', 'shop', '--to', '1');
  expect(back.exitCode, back.stderr).toBe(0);
  await answering('1', SITES);
  const { stdout } = await deployment.cli('history', 'shop');
  expect(stdout).toMatch(/3 +failed/);

  const running = await deployment.api('root').instances('shop');
  await deployment.node('garching').kill();
  await deployment.node('garching').start();
  await deployment.until(
    'the root sees the nodes of the restarted site',
    async () => (await deployment.api('root').child('cluster', 'garching')).summary?.nodes === 1,
    20_000,
  );
  await answering('1', SITES);
  const after = await deployment.api('root').instances('shop');
  expect(after.map(({ id }) => id)).toEqual(running.map(({ id }) => id));
});

test('a release that was taken back says why, and its output can still be read', async () => {
  const spec = { update: { provenAfter: '1s' }, restart: { backoff: '100ms', maxBackoff: '1s' } };
  await deployment.apply('root', 'till', spec);
  await deployment.running('root', 'till', 1);
  await deployment.until(
    'version 1 has worked',
    async () => (await deployment.api('root').versions('till')).at(-1)?.outcome === 'worked',
    10_000,
  );
  const command = ['sh', '-c', 'echo connecting; echo no license >&2; exit 3'];
  await deployment.apply('root', 'till', { ...spec, command });
  const { reason } = await deployment.until(
    'the update has failed',
    async () => (await deployment.api('root').service('till')).failedUpdate,
    30_000,
  );
  expect(reason).toMatch(/till-[\d.]+ has failed 5 times: exited with code 3: "no license"/);
  await deployment.until(
    'the site has replaced the failed program',
    async () => (await deployment.api('root').service('till')).phase === 'RUNNING',
    20_000,
  );
  const { stdout, stderr } = await deployment.cli('logs', 'till', '--previous', '--tail', '2');
  expect(stdout.replace(/^.* \| /gm, ''), stderr).toBe('connecting\nno license\n');
});

/** What `apply --wait` and `status` say about sites that need a person, with real processes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

let fleet: Deployment;
beforeAll(async () => {
  fleet = await startDeployment();
  await fleet.addOrchestrator('ulm', 'root', true);
}, 60_000);
afterAll(() => fleet?.abandon());

const OPTIONS = { timeout: 120_000 };
const cli = (line: string) => fleet.cli('--context', 'root', ...line.split(' '));

function apply(kind: string, name: string, spec: object, ...flags: string[]) {
  const manifest = JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
  return fleet.cliWithInput(manifest, 'apply', '-f', '-', '--wait', '--timeout', '60s', ...flags);
}

function release({ program = 'exec sleep 1000', volume = 'data' }, ...flags: string[]) {
  const spec = {
    runtime: 'process',
    command: ['sh', '-c', `touch data/sales; ${program}`],
    replicas: 'per-site',
    placement: { site: 'ulm' },
    env: { VAT: `\${site.values.VAT}` },
    volumes: [{ name: volume, path: 'data' }],
    update: { provenAfter: '1s', maxFailures: 2 },
  };
  return apply('Service', 'pos', spec, ...flags);
}

const readiness = async () => (await fleet.api('ulm').instances()).map(({ state }) => state);

test('a site without its value is skipped, and its Site is waited for', OPTIONS, async () => {
  expect(await release({})).toMatchObject({
    exitCode: 7,
    stderr: expect.stringContaining('service/pos: ulm: lacks the value VAT'),
  });
  expect(await apply('Site', 'ulm', { values: { VAT: '19' } })).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('service/pos is running'),
  });
  expect(await readiness()).toEqual(['RUNNING']);
});

test('a rollback is reported when the earlier version runs again', OPTIONS, async () => {
  const { exitCode, stderr } = await release({ program: 'exit 3' });
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining('was rolled back')]);
  expect(stderr).not.toContain('ulm: ulm');
  expect(await readiness()).toEqual(['RUNNING']);
});

test('status says that a renamed volume awaits a decision', OPTIONS, async () => {
  expect(await release({ volume: 'renamed' }, '--yes')).toMatchObject({
    exitCode: 7,
    stderr: expect.stringContaining('volume adopt'),
  });
  const status = async () => (await cli('status')).stdout.replaceAll(/\s+/g, ' ');
  await fleet.until(
    'ulm is degraded',
    async () => /ulm \d \d degraded/.test(await status()),
    20_000,
  );
  expect(await status()).toMatch(/waiting: pos: at ulm: .*volume adopt pos\/data pos\/renamed/);
  expect(await cli('volume adopt pos/data pos/renamed')).toMatchObject({ exitCode: 0 });
  await fleet.until('ulm is healthy', async () => /ulm \d \d healthy/.test(await status()), 60_000);
  expect(await status()).not.toContain('volume adopt');
});

test('a declared site that has not joined is named', OPTIONS, async () => {
  const spec = { runtime: 'process', command: ['sleep', '1000'], replicas: 'per-site' };
  expect(await apply('Service', 'clock', spec)).toMatchObject({ exitCode: 0 });
  expect(await apply('Site', 'graz', {})).toMatchObject({
    exitCode: 7,
    stderr: expect.stringContaining('service/clock: graz: the site has not joined'),
  });
  expect(await apply('Service', 'clock', spec, '--allow-skipped')).toMatchObject({ exitCode: 0 });
  const ofOther = await apply('Site', 'ulm', { values: { VAT: '19', UNUSED: '1' } });
  expect(ofOther).toMatchObject({ exitCode: 0 });
});

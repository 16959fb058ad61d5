/** An operator releases an application to two shops with the command line. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

const BOUND_MS = 4 * 60_000;
let fleet: Deployment;

beforeAll(async () => {
  fleet = await startDeployment();
  for (const site of ['graz', 'ulm']) await fleet.addOrchestrator(site, 'root', true);
}, BOUND_MS);

afterAll(() => fleet?.abandon(), BOUND_MS);

async function run(line: string): Promise<string> {
  const { exitCode, stderr, stdout } = await fleet.cli('--context', 'root', ...line.split(' '));
  expect(exitCode, stdout + stderr).toBe(0);
  return stdout;
}

function manifest(kind: string, name: string, spec: object, labels = {}) {
  return { apiVersion: 'tendril/v1', kind, metadata: { name, labels }, spec };
}

async function apply(resource: object, flags = ''): Promise<void> {
  await writeFile(join(fleet.directory, 'manifest.json'), JSON.stringify(resource));
  await run(`apply -f manifest.json${flags}`);
}

function release(script: string, flags = ''): Promise<void> {
  const update = { provenAfter: '3s', maxFailures: 2 };
  const till = { runtime: 'process', command: ['sh', '-c', script], replicas: 'per-site', update };
  const waves = [
    { name: 'test', sites: 'ring=test' },
    { name: 'shops', approval: 'manual' },
  ];
  const resources = [manifest('Service', 'till', till)];
  return apply(manifest('Application', 'shop', { rollout: { waves }, resources }), flags);
}

async function untilStatus(pattern: RegExp): Promise<void> {
  const isShown = async () => pattern.test(await run('rollout status shop'));
  await fleet.until(`the status shows ${pattern}`, isShown, BOUND_MS);
}

test('waves, a halt and a pin', { timeout: 3 * BOUND_MS }, async () => {
  await apply(manifest('Site', 'ulm', {}, { ring: 'test' }));
  await release('echo first; exec sleep 100000', ' --wait');
  await release('echo second; exec sleep 100000', ' --now');
  await untilStatus(/awaiting-approval.*ulm +active +2.*graz +staged +1/s);
  await run('rollout promote shop --wait');
  // The command returns before `provenAfter`, and the abort below has to return to this version.
  const hasWorked = async () => !/^2 +updating/m.test(await run('history shop'));
  await fleet.until('version 2 has worked', hasWorked, BOUND_MS);

  await release('exit 1');
  await untilStatus(/halted.*ulm +failed +2.*graz +staged +2/s);
  await run('rollout abort shop');

  await run('rollout pin shop --site graz --version 1');
  await untilStatus(/graz +pinned +1/);
  expect(await run('describe site graz')).toMatch(/application\/shop +1/);
  await run('rollout unpin shop --site graz');
  await untilStatus(/complete.*graz +active +4/s);
  expect(JSON.parse(await run('rollout status -o json')).items).toMatchObject([{ name: 'shop' }]);
  expect(await run('audit list')).toMatch(/expedite.*promote.*abort.*pin/s);
});

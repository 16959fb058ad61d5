/** `apply --wait` while a site is offline, with real processes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

let deployment: Deployment;
beforeAll(async () => {
  deployment = await startDeployment();
  for (const name of ['jena', 'ulm']) await deployment.addOrchestrator(name, 'root', true);
});
afterAll(() => deployment?.abandon());

function applyAndWait(script: string, ...flags: string[]) {
  const update = { provenAfter: '1s', maxFailures: 2, rollback: 'manual' };
  const spec = { runtime: 'process', command: ['sh', '-c', script], replicas: 'per-site', update };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'pos' }, spec };
  const words = ['apply', '-f', '-', '--wait', '--timeout', '40s', ...flags];
  return deployment.cliWithInput(JSON.stringify(manifest), ...words);
}

test('apply --wait exits with 7 for an offline site, and fails when the rollout halts', async () => {
  expect(await applyAndWait('exec sleep 1000')).toMatchObject({ exitCode: 0 });
  await deployment.until(
    'both sites run it',
    async () => (await deployment.api('root').service('pos')).running === 2,
    20_000,
  );
  await deployment.cluster('ulm').kill();
  expect(await applyAndWait('exec sleep 2000')).toMatchObject({
    exitCode: 7,
    stderr: expect.stringContaining('ulm: the site is offline'),
    stdout: expect.stringContaining('with 1 of 2 up to date\n  skipped: ulm is offline\n'),
  });
  expect(await applyAndWait('exec sleep 2000', '--allow-skipped')).toMatchObject({ exitCode: 0 });
  expect((await deployment.cli('--context', 'root', 'status')).stdout).toMatch(
    /^SITE .*\njena +2 +2 .*\nulm +2 +1\? +offline .*\n\nProblems:\n +ulm: offline\n/,
  );
  expect(await applyAndWait('exit 3')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/The rollout has halted.*on jena has failed.*code 3/s),
  });
}, 120_000);

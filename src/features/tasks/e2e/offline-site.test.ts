/** Tasks at a one-box site that loses its uplink and its power (tasks/late-result-counts). */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../../../test/rig/deployment.ts';

test('a result counts after the deadline, a power cut and a restart of the root', async () => {
  const deployment = await startDeployment({ wires: true });
  onTestFinished(() => deployment.close());
  const ulm = await deployment.addOrchestrator('ulm', 'root', true);
  await deployment.addOrchestrator('jena', 'root', true);
  const tendril = (...words: string[]) => deployment.cli('--context', 'root', ...words);
  const runAt = (orchestrator: string, id: string) => deployment.api(orchestrator).runs.get(id);
  const until = (what: string, condition: () => Promise<boolean> | boolean) =>
    deployment.until(what, condition, 60_000);
  await until('both sites have a node', async () => {
    const { items } = await deployment.api('root').nodes();
    return items.filter(({ state }) => state === 'ready').length === 2;
  });

  const go = join(deployment.directory, 'go');
  const script = `while [ ! -e ${go} ]; do sleep 0.1; done; echo "$SITE" > dump`;
  const spec = {
    runtime: 'process' as const,
    command: ['sh', '-c', script],
    env: { SITE: `\${cluster.name}` },
    parallel: 'per-site' as const,
    offlineDeadline: '1s',
    outputs: [{ path: 'dump', object: `dumps/\${cluster.name}` }],
  };
  await deployment.api('root').runs.submit([{ id: 'backup', name: 'backup', spec }]);
  await until('ulm runs the task', () => ulm.instances().length > 0);
  deployment.wire('ulm').refuse();
  await ulm.powerCut();
  await ulm.start();
  writeFileSync(go, '');
  await until('the run has ended', async () => (await runAt('root', 'backup')).state === 'MISSED');
  await until('ulm has finished offline', async () => {
    const [run] = await deployment.api('ulm').runs.list();
    return run?.state === 'SUCCEEDED';
  });
  expect((await tendril('get', 'runs')).stdout).toMatch(/MISSED +1\/2 .* missing: ulm/);

  // The restarted root knows ulm only as a member.
  await deployment.root.kill();
  await deployment.root.start();
  const later = await tendril('run', '--parallel', 'per-node', '--', 'echo', 'hello');
  expect(later).toMatchObject({ exitCode: 75, stdout: expect.stringMatching(/jena.*\| hello/) });
  expect(later.stderr).toContain('is still waiting for ulm.');

  deployment.wire('ulm').heal();
  await until('both runs have succeeded', async () => {
    const runs = await deployment.api('root').runs.list();
    return runs.filter(({ state }) => state === 'SUCCEEDED').length === 2;
  });
  expect((await tendril('object', 'list', 'dumps/*')).stdout).toContain('dumps/ulm');
}, 180_000);

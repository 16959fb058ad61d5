/** A cluster with the policy module of examples/, and `tendril rebalance` at both levels. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

const FLAGS: Readonly<Record<string, readonly string[]>> = {
  farm: ['--policy-module', join(import.meta.dirname, '../../examples/policy-module.mjs')],
  'farm-1': ['--label', 'power=battery'],
};

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { farm: 2 }, flags: (name) => FLAGS[name] ?? [] });
});
afterAll(() => site?.close());

const cli = (...words: string[]) => site.cli('--context', 'root', ...words);

function runsOn(...nodes: string[]) {
  return site.until(
    `web runs on ${nodes.join(' and ')}`,
    async () => {
      const instances = await site.api('root').instances('web');
      const running = instances.map(({ node, state }) => (state === 'RUNNING' ? node : state));
      return running.sort().join() === nodes.join();
    },
    30_000,
  );
}

/** The orchestrator moves nothing until earlier updates and moves have ended. */
function plannedMoves(orchestrator: string, count: number) {
  return site.until(
    `${orchestrator} plans ${count} moves`,
    async () => {
      const plan = await site.api(orchestrator).rebalance({ maxMoves: 10 }, { dryRun: true });
      return plan.skipped.length === 0 && plan.moves.length === count;
    },
    30_000,
  );
}

test('the module of a cluster places instances, and rebalance moves them to new nodes', async () => {
  await site.apply('root', 'web', { replicas: 2 });
  await runsOn('farm/farm-2', 'farm/farm-2');
  const { stdout: decision } = await cli('--site', 'farm', 'decisions', 'show', '2');
  expect(decision).toContain('the only candidate that the policy module accepts');
  expect(decision).toContain('Rejected: 1 by the policy module.');

  await Promise.all([
    site.addNode('roof', 'farm', ['--label', 'power=solar']),
    site.addNode('office', 'root'),
  ]);
  await plannedMoves('farm', 2);
  const { stdout: inFarm } = await cli('rebalance', 'web', '--site', 'farm', '--max-moves', '1');
  expect(inFarm).toMatch(/web +farm-2 +roof +better by the policy module\n\n1 instance is moving/);
  expect(inFarm).toContain('More moves would help');
  await runsOn('farm/farm-2', 'farm/roof');

  await plannedMoves('root', 1);
  const { stdout: atRoot } = await cli('rebalance', '--wait');
  expect(atRoot).toMatch(/web-2 +web +farm +office +better by policy spread\n/);
  await site.running('root', 'web', 2);
  expect((await cli('rebalance')).stdout).toMatch(/^Nothing to move\.\n/);
});

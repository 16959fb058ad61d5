/** Large specs in the state of a root, across a power cut and a restore (ADR 0021). */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Team } from '../../rig/two-teams.ts';

const WAIT_MS = 60_000;
let edge: Deployment;

async function run(line: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli(...line.split(' '));
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

beforeAll(async () => {
  edge = await startDeployment();
  await edge.addOrchestrator('ulm', 'root', true);
});

afterAll(() => edge?.abandon());

test('a site whose inventory has several parts is accepted after a restore', async () => {
  const files = [{ path: 'prices', text: 'x'.repeat(70_000) }];
  const volumes = [{ name: 'data', path: 'data' }];
  for (const name of ['a', 'b', 'c']) {
    await edge.apply('root', name, { replicas: 'per-site', files, volumes });
    await edge.running('root', name, 1, WAIT_MS);
  }
  const before = edge.node('ulm').instances();
  await run('--context root backup setup --key recovery.key');
  await run('--context root backup hq.age');
  await edge.root.kill();
  rmSync(edge.root.directory, { recursive: true });
  rmSync(join(edge.directory, 'config.yaml'));
  await run(`restore hq.age --key recovery.key --data-dir ${edge.root.directory}`);
  await edge.root.start();

  const readDiff = async () =>
    /ulm: no differences.*restore accept (\w+)/s.exec(await run('restore diff'));
  const [, code] = await edge.until('the site has reported', readDiff, WAIT_MS);
  await run(`restore accept ${must(code, 'a code')}`);
  await edge.apply('root', 'later', { replicas: 'per-site' });
  await edge.running('root', 'later', 1, WAIT_MS);
  expect(edge.node('ulm').instances()).toEqual(expect.arrayContaining(before));
});

test('a developer cannot store so much that the root no longer starts', async () => {
  const team = await Team.create(edge, 'team');
  await team.apply('Config', 'prices', { data: { list: 'x'.repeat(250_000) } });
  const configs = Array.from({ length: 8 }, (_, at) => ({
    name: 'prices',
    folder: `p${at}`,
    onChange: 'none',
  }));
  const specOf = (at: number) => ({ runtime: 'process', command: ['sleep', `${at}`], configs });

  const runs = Array.from({ length: 300 }, (_, at) => ({
    id: `team_r${at}`,
    name: 'r.team',
    spec: specOf(at),
  }));
  await expect(team.api.transport.json('POST', '/v1/runs', { body: { runs } })).rejects.toThrow(
    'at most 32 MiB',
  );
  let outcome = 'created';
  for (let at = 0; at < 60 && outcome === 'created'; at += 1)
    outcome = await team.apply('Service', `s${at}`, { ...specOf(at), replicas: 0 });
  expect(outcome).toContain('more than 72 MiB');
  expect(await team.apply('Config', 'prices', { data: { list: 'x' } })).toBe('changed');

  await edge.root.powerCut();
  await edge.root.start();
  await edge.apply('root', 'other', { replicas: 'per-site' });
  await edge.running('root', 'other', 1, WAIT_MS);
});

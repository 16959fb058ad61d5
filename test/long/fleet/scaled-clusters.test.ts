/** A ScalingPolicy adds and removes a cluster or a region (c12s 4.10), with real processes. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';

const WAIT_MS = 90_000;
const TOPOLOGY = { regions: { north: { m1: { select: 'os=linux', count: 1 } } } };

test.each([
  { unit: 'clusters', cluster: 'milan/north/m1' },
  { unit: 'regions', region: 'milan/north' },
])('$unit follow the load', { timeout: 4 * WAIT_MS }, async (target) => {
  const site = await startDeployment({});
  onTestFinished(() => site.close());
  const loadFile = join(site.directory, 'load.json');
  const setLoad = (cpu: number) => writeFile(loadFile, JSON.stringify({ cpu, memory: 0 }));
  const tendril = async (...words: string[]) => {
    const { exitCode, stderr, stdout } = await site.cli('--context', 'root', ...words);
    expect(exitCode, stderr).toBe(0);
    return stdout;
  };
  const apply = async (kind: string, spec: object) => {
    const file = join(site.directory, `${kind}.yaml`);
    const metadata = { name: 'milan' };
    await writeFile(file, JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata, spec }));
    await tendril('apply', '-f', file);
  };
  const untilListed = (row: RegExp) =>
    site.until(`${row}`, async () => row.test(await tendril('get', 'topologies')), WAIT_MS);

  await setLoad(0.9);
  for (const name of ['a', 'b'])
    await site.addNode(name, 'root', ['--load-from', loadFile], 'free');
  await apply('Topology', TOPOLOGY);
  await untilListed(/^milan +READY +1\/1 +1 +0% +0% +90%/m);
  const windows = { up: { for: '10s' }, down: { for: '10s' } };
  await apply('ScalingPolicy', { ...target, ...windows, min: 1, max: 2 });
  await untilListed(/^milan +READY +2\/2 +2 /m);
  await setLoad(0.05);
  await untilListed(/^milan +READY +1\/1 +1 /m);
  const isBack = async () => /^node\/[ab]\n$/.test(await tendril('query', '-o', 'name'));
  await site.until('a node is back in the pool', isBack, WAIT_MS);
});

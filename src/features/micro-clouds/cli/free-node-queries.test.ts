import { afterEach, beforeEach, expect, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import { childView } from '../../../cli/testing/views.ts';
import { summaryOfNode } from '../../../core/capacity/summaries.ts';
import { poolNode } from '../core/pool.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

async function ok(words: string): Promise<string> {
  const { code, stdout, stderr } = await rig.run(words);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  return stdout;
}

test('a query lists free nodes, or what the nearest one lacks', async () => {
  const total = { cpuMilli: 4_000, memoryBytes: 8 * 2 ** 30, diskBytes: 10 ** 11 };
  const machine = {
    name: 'pi',
    total,
    free: total,
    load: 0,
    architecture: 'arm64',
    runtimes: [],
  };
  const labels = { os: 'linux', site: 'north' };
  const position = { latitude: 45.4, longitude: 9.2 };
  expect(await rig.run('query')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('There are no free nodes.\n  hint: tendril token create'),
  });
  rig.backend.freeNodes.push(poolNode('pi', summaryOfNode({ ...machine, labels, position })));
  expect(await ok('query -l site=north,memory>=2GB --near 45.46,9.19')).toBe(
    [
      'NAME   ARCH    CORES   MEMORY   DISK   GPU   DISTANCE',
      'pi     arm64   4       8Gi      93Gi   -     6.7 km',
      '',
    ].join('\n'),
  );
  expect(await ok('query -o wide')).toMatch(/ LABELS\npi +linux +arm64 .* site=north\n$/);
  expect(await ok('query -o name')).toBe('node/pi\n');
  expect((await rig.run('query -l gpu')).stderr).toBe(
    'No free node matches. The nearest is pi. It lacks gpu.\n',
  );
  expect(await rig.run('query -l memory>>2GB')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('"memory>>2GB" at character 1: expected one condition'),
  });
  expect((await rig.run('query --near Milan')).code).toBe(2);
});

test('nodes are chosen by what they have, and labelled', async () => {
  rig.backend.stageChild(childView());
  expect(await ok('get nodes -l memory>=8GB,arch=arm64 -o name')).toBe('node/n1\n');
  expect(await ok('node label n1 site=south old-')).toBe('node/n1 labelled\n');
  expect(rig.backend.submitted).toEqual([
    { type: 'labelNode', node: 'n1', labels: { site: 'south', old: null } },
  ]);
  expect((await rig.run('node label n1 site')).stderr).toContain('Expected KEY=VALUE or KEY-.');
});

/**
 * This checkout and another release on the two ends of each link: the root and the cluster's node
 * have one release, the cluster and the root's node the other.
 */
import { expect, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';
import { useEarlierRelease } from '../rig/earlier-release.ts';
import { useNextRelease } from '../rig/next-release.ts';

const earlier = useEarlierRelease();
const next = useNextRelease();

const SPEC = { command: ['sh', '-c', 'echo hello; exec sleep 1000000'] };

test.each([
  { when: 'the cluster has the earlier release', other: earlier, names: ['garching', 'root-1'] },
  { when: 'the root has the earlier release', other: earlier, names: ['root', 'garching-1'] },
  // This checkout gets unknown fields from a parent and from a child.
  { when: 'the cluster has the next release', other: next, names: ['garching', 'root-1'] },
])('services start, scale and stop when $when', async ({ names, other }) => {
  const deployment = await startDeployment({
    clusters: { garching: 1 },
    nodes: 1,
    program: (name) => (names.includes(name) ? other.program : undefined),
  });
  try {
    await deployment.apply('root', 'web', { ...SPEC, replicas: 2 });
    const two = await deployment.running('root', 'web', 2);
    expect(two.map(({ node }) => node).sort()).toEqual(['garching/garching-1', 'root-1']);
    for (const { id } of two)
      await deployment.until(
        `the output of ${id} arrives`,
        async () => (await deployment.output('root', id)) === 'hello\n',
        5_000,
      );
    const processes = deployment.instanceProcesses();

    await deployment.api('root').scale('web', 4);
    await deployment.running('root', 'web', 4);
    await deployment.api('root').scale('web', 2);
    expect(await deployment.running('root', 'web', 2)).toEqual(two);
    expect(deployment.instanceProcesses()).toEqual(processes);

    await deployment.remove('root', 'web');
    expect(deployment.instanceProcesses()).toEqual([]);
  } finally {
    await deployment.close();
  }
});

/**
 * Orchestrators of this checkout and of the next protocol: their snapshots, replicas of both in
 * one group, and a deployment that changes from one to the other and back while clients write.
 */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { useEarlierRelease } from '../../rig/earlier-release.ts';
import { type Group, startGroup } from '../../rig/group.ts';
import { useNextRelease } from '../../rig/next-release.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

const earlier = useEarlierRelease();
const next = useNextRelease();

/**
 * Changes a large service, which has no instances, until the root writes a snapshot. Resolves with
 * the generation of the service.
 */
async function writeSnapshot(site: Deployment): Promise<number> {
  const api = site.api('root');
  const { snapshotIndex } = (await api.status()).log;
  const script = '#'.repeat(250_000);
  while ((await api.status()).log.snapshotIndex === snapshotIndex) {
    const spec = { runtime: 'python', script: `${script}${randomUUID()}`, replicas: 0 };
    const service = {
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name: 'large' },
      spec,
    };
    await api.apply([serviceSchema.parse(service)], { dryRun: false });
  }
  return (await api.service('large')).generation;
}

test('snapshots are read by every later release, and by earlier ones of the same format', async () => {
  const site = await startDeployment({ nodes: 1, program: () => earlier.program });
  try {
    await site.apply('root', 'lasting', { disconnect: { lostAfter: '1h' } });
    const [instance] = await site.running('root', 'lasting', 1);
    const processes = site.instanceProcesses();
    for (const program of [PROGRAM, next.program, PROGRAM]) {
      const generation = await writeSnapshot(site);
      await site.root.stop();
      site.root.program = program;
      await site.root.start();
      expect(await site.api('root').service('large')).toMatchObject({ generation });
      expect(await site.running('root', 'lasting', 1)).toEqual([instance]);
      expect(site.instanceProcesses()).toEqual(processes);
    }
  } finally {
    await site.close();
  }
});

// The second test goes on where the first one ends.
describe('three replicas and two workers', () => {
  let group: Group;
  beforeAll(async () => {
    group = await startGroup({ voters: 3, nodes: 2 });
    const replicas = 5;
    await group.site.apply('root', 'lasting', {
      replicas,
      placement: { policy: 'spread' },
      disconnect: { lostAfter: '1h' },
    });
    await group.site.running('root', 'lasting', replicas);
  });
  afterAll(() => group?.close());

  test.each([
    { change: 'upgrade', order: ['root', 'root-1', 'n2', 'n3', 'root-2'] },
    { change: 'downgrade', order: ['root-2', 'n3', 'root', 'n2', 'root-1'] },
  ])(
    '$change one by one under load: nothing acknowledged is lost, no instance restarts',
    async ({ change, order }) => {
      const { site } = group;
      const processes = site.instanceProcesses();
      expect(processes).toHaveLength(5);
      const writers = group.writers(2);
      for (const name of order) {
        const node = site.node(name);
        await node.stop();
        node.program = change === 'upgrade' ? next.program : PROGRAM;
        await node.start();
        await group.settled();
        await writers.progress(`after the ${change} of ${name}`);
      }
      expect(await group.faults(writers)).toEqual([]);
      expect(site.instanceProcesses()).toEqual(processes);
      const instances = await site.running(await group.leader(), 'lasting', 5);
      expect(instances.map(({ restarts }) => restarts)).toEqual([0, 0, 0, 0, 0]);
    },
  );
});

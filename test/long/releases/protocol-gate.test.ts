/**
 * The next release uses what its protocol version adds only where every process involved has it.
 */
import { expect, test } from 'vitest';
import { configSchema } from '../../../src/core/kinds/config/schema.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { startGroup } from '../../rig/group.ts';
import { useNextRelease } from '../../rig/next-release.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

const next = useNextRelease();

const CONFIG = configSchema.parse({
  apiVersion: 'tendril/v1',
  kind: 'Config',
  metadata: { name: 'settings' },
  spec: { data: { LEVEL: 'info' } },
});
/** Ends at once where the file is missing. */
const READER = {
  command: ['sh', '-c', 'cat conf/LEVEL && exec sleep 1000000'],
  configs: [{ name: 'settings', folder: 'conf', onChange: 'restart' as const }],
};

test('a service with files waits for a node that knows them', async () => {
  const deployment = await startDeployment({
    nodes: 2,
    program: (name) => (name === 'root-1' ? PROGRAM : next.program),
  });
  try {
    const api = deployment.api('root');
    expect(await api.apply([CONFIG], { dryRun: false })).toMatchObject([{ effect: 'created' }]);
    await deployment.apply('root', 'spread', {
      ...READER,
      replicas: 3,
      placement: { policy: 'spread' },
    });
    const three = await deployment.running('root', 'spread', 3);
    expect(three.map(({ node }) => node)).toEqual(['root-2', 'root-2', 'root-2']);

    await deployment.apply('root', 'pinned', { ...READER, placement: { node: 'root-1' } });
    const refusal = await deployment.until(
      'the service says why it waits',
      async () =>
        (await api.instances('pinned'))[0]?.refusals.find(({ child }) => child === 'root-1'),
      5_000,
    );
    expect(refusal.kind).toBe('software');

    const node = deployment.node('root-1');
    await node.stop();
    node.program = next.program;
    await node.start();
    const [instance] = await deployment.running('root', 'pinned', 1);
    expect(instance).toMatchObject({ node: 'root-1', restarts: 0 });
  } finally {
    await deployment.close();
  }
});

test('a config is refused until all replicas know configs, and no replica stops', async () => {
  const group = await startGroup({
    voters: 3,
    program: (name) => (name === 'n3' ? PROGRAM : next.program),
  });
  try {
    const { site } = group;
    const api = site.api('root');
    const [refused] = await api.apply([CONFIG], { dryRun: false });
    expect(refused).toMatchObject({ effect: 'refused', error: { code: 'upgrade_needed' } });
    expect(JSON.stringify(refused?.error)).toContain('n3');
    await group.run('after');
    await group.settled();
    expect(group.running).toEqual(['root', 'n2', 'n3']);

    const last = site.node('n3');
    await last.stop();
    last.program = next.program;
    await last.start();
    await group.settled();
    await site.until(
      'the config is accepted',
      async () => (await api.apply([CONFIG], { dryRun: false }))[0]?.effect === 'created',
      5_000,
    );
    await group.settled();
  } finally {
    await group.close();
  }
});

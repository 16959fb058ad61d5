import { expect, test } from 'vitest';
import { topologySpecSchema } from '../../../features/micro-clouds/core/topology.ts';
import { summary, TestOrchestrator } from '../testing/site.ts';

const HOUR_MS = 3_600_000;

test('a formed cluster learns for how long it remembers the use of its nodes', () => {
  const home = new TestOrchestrator();
  home.freeNode('pi');
  const apply = (retention: string) => {
    const spec = { regions: { north: { m1: { nodes: { pi: {} }, retention } } } };
    const topology = { kind: 'Topology', name: 'milan', labels: {} };
    return home.request({
      type: 'applyResource',
      ...topology,
      spec: topologySpecSchema.parse(spec),
    });
  };
  const formation = () =>
    home.saidToChildren.flatMap((message) => message.formation ?? []).at(-1) ?? expect.fail('none');
  apply('3h');
  expect(formation()).toMatchObject({ cluster: 'milan-north-m1', retention: 3 * HOUR_MS });

  const key = 'f'.repeat(64);
  const { cluster, number } = formation();
  const found = { type: 'foundCluster', node: 'pi', number, url: 'https://pi:7443' } as const;
  home.request({ ...found, caFingerprint: key, publicKeyFingerprint: key });
  const hello = { type: 'hello', protocol: 1, session: 's', kind: 'cluster' } as const;
  // The cluster confirms its first formation, and then the one that opens it to data.
  for (const seen of [number, number + 1])
    home.step({
      type: 'childMessageReceived',
      child: cluster,
      message: {
        ...hello,
        software: home.software,
        epoch: 'e1',
        version: 0,
        instances: [],
        summary: summary('pi'),
        formation: { number: seen, missing: [], ownServices: 0 },
      },
    });
  expect(apply('30m')).toMatchObject({ value: { effect: 'changed' } });
  expect(formation()).toMatchObject({ cluster, retention: HOUR_MS / 2 });
  expect(formation().number).toBeGreaterThan(number);

  const own = new TestOrchestrator({ formation: formation() });
  own.node('pi');
  expect(own.core.viewContext(0).uses.view('pi', 0).retentionMs).toBe(HOUR_MS / 2);
});

/**
 * Whatever a user requests, and however quickly, the orchestrators must come to rest.
 * `TestOrchestrator` throws if one input causes log entries without end.
 */
import { expect, test } from 'vitest';
import { web } from '../../src/core/orchestrator/testing/site.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { TestTree } from '../../src/services/sites/core/testing/tree.ts';
import {
  APPLICATION,
  APPROVED,
  AT_ULM,
  play,
  SERVICE,
  type SettlingStep,
  VOLUME,
} from '../sim/seeded/settling.ts';
import { runSeed } from '../sim/simulations.ts';

const PER_SITE = { replicas: 'per-site' };

test.each([
  [SERVICE, (spec: object) => web({ ...spec })],
  [APPLICATION, (till: object) => applicationRequest('shop', { till })],
])('a pin of %j refuses a fixed number of replicas', (target, apply) => {
  const pin = { type: 'pinSite', ...target, site: 'ulm', version: 2 } as const;
  const { kind, name } = target;
  const pinned = [apply(AT_ULM), 3_000, apply(PER_SITE), 5_000, pin];
  const service = kind === 'Service' ? name : 'shop-till';
  const attempts: SettlingStep[][] = [
    [apply(AT_ULM)],
    [{ type: `rollback${kind}`, name, to: 1 }],
    [apply({ replicas: 0 }), { type: 'scaleService', name: service, replicas: 1 }],
  ];
  for (const steps of attempts)
    expect(play([...pinned, ...steps])).toMatchObject({
      error: { what: expect.stringContaining(`rollout unpin ${name} --site ulm`) },
    });
});

test.each<[string, SettlingStep[]]>([
  [
    'a pinned service returns to a fixed number of replicas',
    [
      web(AT_ULM),
      60_000,
      web({
        ...PER_SITE,
        env: { VERSION: '2' },
        rollout: { waves: [{ name: 'all', soak: '1h' }] },
      }),
      5_000,
      { type: 'pinSite', ...SERVICE, site: 'ulm', version: 2 },
      { type: 'steerRollout', ...SERVICE, action: 'abort' },
    ],
  ],
  [
    'a removed member is added again behind an approval',
    [
      applicationRequest('shop', { till: PER_SITE }),
      applicationRequest('shop', { db: PER_SITE }),
      applicationRequest('shop', { till: { ...PER_SITE, env: { VERSION: '2' } } }, false, APPROVED),
    ],
  ],
  [
    'a volume returns while its instance moves',
    [
      web(VOLUME),
      web({ ports: [{ hostPort: 8080 }] }),
      { type: 'migrateInstance', instance: 'web-1', node: 'own' },
      web({ ...VOLUME, env: { VERSION: '3' } }),
      { type: 'steerRollout', ...SERVICE, action: 'abort' },
    ],
  ],
  [
    'an instance at a site moves during a pause',
    [
      applicationRequest('shop', { db: AT_ULM }),
      2_000,
      applicationRequest(
        'shop',
        { db: { replicas: 1, env: { VERSION: '2' }, update: { strategy: 'recreate' } } },
        true,
      ),
      { type: 'steerRollout', ...APPLICATION, action: 'pause' },
      { type: 'migrateInstance', instance: 'shop-db-1' },
    ],
  ],
])('the root settles if %s', (_, steps) => {
  const { instances, ...response } = play(steps);
  expect(response).toMatchObject({ ok: true });
  expect(instances.filter(({ stays }) => stays === 'pinned')).toEqual([]);
  const later = play([...steps, 20_000]).instances;
  expect(instances.map(({ id }) => id)).toEqual(expect.arrayContaining(later.map(({ id }) => id)));
});

test('a region places a counted member only at the sites whose pin does not omit it', () => {
  const tree = new TestTree();
  const region = tree.add('south', 'region');
  for (const path of ['south/graz', 'south/linz']) tree.add(path);
  tree.pass(3_000);
  tree.root.request(web({ replicas: 2 }));
  // The root sends this only after a long history of holds and rollbacks.
  for (const assignment of tree.root.saidToChildren.flatMap(({ set }) => set))
    Object.assign(assignment, { orders: { pins: [{ site: 'graz', version: null }] } });
  tree.pass(3_000);
  const children = [...region.core.state.instances.values()].map(({ child }) => child);
  expect(children).toEqual(['linz', 'linz']);
});

test.each([...Array(20).keys()])('all settle after the requests of seed %i', async (seed) => {
  await runSeed('settling', seed);
});

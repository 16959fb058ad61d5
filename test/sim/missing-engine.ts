/** A release that needs an engine, on a node that has none. */
import { expect } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { Scenario } from './scenario.ts';

export const UNPINNED = { runtime: 'container', image: 'till:1' };
export const PINNED = { ...UNPINNED, imageDigest: `sha256:${'a'.repeat(64)}` };
const DATA = { volumes: [{ name: 'data', path: '/data' }] };

export async function checkReleaseWithoutEngine(
  clusters: number,
  replicas: number | string,
): Promise<void> {
  const s = await Scenario.boot({ clusters }, 1, 'container', (site) => site !== 'c2');
  const release = async (program: object, VERSION: string) => {
    const common = { replicas, env: { VERSION }, update: { deadline: '30s' } };
    const [kept, changed] = [
      { ...PINNED, ...common },
      { ...program, ...common },
    ];
    await s.apply('db', { ...changed, ...DATA });
    await s.apply('web', { ...changed, update: { ...common.update, strategy: 'recreate' } });
    await s.world.submit(
      s.root,
      applicationRequest('shop', { db: { ...kept, ...DATA }, till: changed }),
    );
    await s.world.submit(
      s.root,
      applicationRequest('renamed', { db: kept, [`v${VERSION}`]: changed }),
    );
    await s.world.run(15_000);
  };
  await release(PINNED, '1');
  const { host } = must(s.world.nodes[0], 'the node');
  const before = host.running();
  expect(before).toHaveLength(6);
  await release(UNPINNED, '2');
  expect(host.running()).toEqual(before);
  const { core } = must(s.root.driver, 'the root');
  for (const name of ['db', 'renamed-v2']) {
    const view = serviceView(
      must(core.state.services.get(name), name),
      core.viewContext(s.root.clock.nowMs()),
    );
    expect(view.reason, name).toMatch(/needs Docker or Podman.*tendril image push/);
  }
  await s.world.run(60_000);
  expect(host.running()).toEqual(before);
}

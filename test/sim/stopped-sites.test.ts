/** Releases after stops and starts (stops/same-spread), and what `tendril status` says of those. */
import { describe, expect, test } from 'vitest';
import { noticesOf } from '../../src/core/model/views/notices.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { WaveFleet } from './wave-fleet.ts';

const COMMON = { health: { readiness: { command: ['check'], interval: '2s', threshold: 1 } } };

/** Stops or starts the till at the root, or at these sites. */
async function order(fleet: WaveFleet, verb: 'stop' | 'start', paths = ['root']): Promise<void> {
  for (const path of paths) {
    const site = fleet.world.orchestrator(path);
    const services = [...(site.driver?.core.state.services.values() ?? [])];
    const name = services.find(({ service }) => service === 'shop-till')?.key ?? '';
    expect(await fleet.world.submit(site, { type: `${verb}Service`, name })).toMatchObject({
      ok: true,
    });
  }
  await fleet.run(10);
}

describe.each([
  ['a', 'b', 'c'],
  ['north/a', 'north/b', 'south/c'],
])('at the sites %s, %s and %s', (...paths) => {
  const [a, b, c] = paths;
  const waves = { rollout: { waves: [{ name: 'first', sites: 'name=a' }] } };

  test.each([{}, waves])(
    'a stop that each site overrides changes nothing, with %j',
    async (more) => {
      const fleet = await WaveFleet.start(paths, { ...COMMON, ...more });
      await order(fleet, 'stop');
      await order(fleet, 'start', paths);
      await fleet.release({ db: '1', till: 'hangs' }, 60);
      expect(fleet.sitesThatRan('hangs')).toEqual([a]);
      await fleet.release('2', 60);
      expect([fleet.running(), fleet.view.state]).toEqual([`${a}:22 ${b}:22 ${c}:22`, 'complete']);
    },
  );

  test('a release that arrives while each site is stopped starts at one of them', async () => {
    const fleet = await WaveFleet.start(paths, COMMON);
    await fleet.run(10);
    await order(fleet, 'stop', paths);
    await fleet.release({ db: '1', till: 'hangs' }, 30);
    await order(fleet, 'start', paths);
    await fleet.run(60);
    expect(fleet.sitesThatRan('hangs')).toHaveLength(1);
  });
});

test('the status names each stop, and where it is overridden', async () => {
  const fleet = await WaveFleet.start(['a', 'b', 'c'], COMMON);
  const notices = () => noticesOf(fleet.services);
  await order(fleet, 'stop', ['c']);
  expect(notices()).toEqual([{ service: 'shop-till', text: 'stopped by an operator at c' }]);
  await order(fleet, 'stop');
  await order(fleet, 'start', ['a', 'b', 'c']);
  expect(notices()?.[0]?.text).toMatch(/^stopped by an operator, but started at a, b,? (and )?c$/);
  const site = fleet.world.orchestrator('a');
  const context = site.driver?.core.viewContext(site.clock.nowMs());
  const views =
    context && [...context.state.services.values()].map((one) => serviceView(one, context));
  expect(noticesOf(views ?? [])?.[0]?.text).toBe(
    'stopped by an operator at the parent, but started here',
  );
  await order(fleet, 'start');
  expect(notices()).toBeUndefined();
});

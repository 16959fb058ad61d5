/** Whatever release a site runs, it has today's values. */
import { describe, expect, test } from 'vitest';
import { assert, must } from '../../src/core/base/assert.ts';
import { expandShop, reconvertShop } from '../../src/features/compose/core/testing/per-site.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { SHOP, WaveFleet } from '../sim/wave-fleet.ts';

const HELD = `x-tendril:
  rollout: { waves: [{ name: first, sites: name=b }, { name: last, sites: name=a, approval: manual }] }`;

/** Only the till differs between releases. Its `OWN` comes from a value that no other one uses. */
function project(version: number, more = ''): string {
  const service = (variables: string) =>
    `{ image: shop, restart: always, network_mode: none, environment: { KEY: "\${KEY}", ${variables} } }`;
  return `services:
  db: ${service('VERSION: d, OWN: ""')}
  till: ${service(`VERSION: "${version}", OWN: "\${OWN_${version}:-none}"`)}
${more}`;
}

async function openProject(more = '') {
  const fleet = await WaveFleet.start(['a', 'b'], { runtime: 'container', image: 'shop' });
  await fleet.send({ type: 'deleteApplication', name: 'shop' }, 10);
  /** Lets time pass, with the leader's conversions. */
  const run = async (seconds: number) => {
    for (let left = seconds; left > 0; left -= 5) {
      const request = reconvertShop(fleet.context.state);
      await (request ? fleet.send(request, 5) : fleet.run(5));
    }
    expect(reconvertShop(fleet.context.state)).toBeNull();
  };
  const apply = async (text: string, seconds = 60) => {
    const expanded = expandShop(fleet.context.state, text);
    assert(expanded.ok, JSON.stringify(expanded));
    await fleet.send(applicationKind.applyRequest(expanded.value), 0);
    await run(seconds);
  };
  const setValues = async (values: object, path = 'a') => {
    await fleet.declare(path, { values });
    await run(40);
  };
  await apply(project(1, more));
  return { fleet, run, apply, setValues };
}

type OpenProject = Awaited<ReturnType<typeof openProject>>;
const PIN = { ...SHOP, site: 'a' };

describe.each<[string, string, (shop: OpenProject) => Promise<void>]>([
  ['held', HELD, ({ apply }) => apply(project(2, HELD))],
  [
    'pinned',
    '',
    async ({ apply, fleet }) => {
      await fleet.send({ type: 'pinSite', ...PIN, version: 1 }, 0);
      await apply(project(2));
    },
  ],
  [
    'rolled back',
    '',
    async ({ apply, fleet, run }) => {
      await apply(project(2));
      const site = fleet.world.orchestrator('a');
      const context = must(site.driver, 'a').core.viewContext(site.clock.nowMs());
      const { name } = must(applicationKind.views(context)[0], 'the application');
      await fleet.world.submit(site, { type: 'rollbackApplication', name });
      await run(30);
    },
  ],
])('a %s site of a Compose project', (_, more, keepBack) => {
  test('gets new values for all members at once, and so does its replacement box', async () => {
    const shop = await openProject(more);
    const { fleet, run, setValues } = shop;
    await keepBack(shop);
    expect([fleet.versionsAt('a'), fleet.versionsAt('b')]).toEqual(['d 1', 'd 2']);
    await fleet.declare('a', { values: { KEY: 'new' } });
    await fleet.send(must(reconvertShop(fleet.context.state), 'a conversion'), 0);
    for (let step = 0; step < 160; step++) {
      await fleet.run(0.25);
      expect(fleet.running('KEY')).not.toMatch(/oldnew|newold/);
    }
    expect(fleet.running('KEY')).toBe('a:newnew b:oldold');
    await setValues({ KEY: 'new', OWN_1: 'first' });
    expect(fleet.running('OWN')).toBe('a:first b:none');
    await fleet.replace('a');
    await run(40);
    expect([fleet.running('KEY'), fleet.running('OWN')]).toEqual([
      'a:newnew b:oldold',
      'a:first b:none',
    ]);
    expect([fleet.versionsAt('a'), fleet.versionsAt('b')]).toEqual(['d 1', 'd 2']);
  });
});

test('a site gets new values while it is pinned to the current release', async () => {
  const { fleet, setValues } = await openProject();
  await fleet.send({ type: 'pinSite', ...PIN, version: 1 });
  await setValues({ KEY: 'new' });
  expect(fleet.running('KEY')).toBe('a:newnew b:oldold');
});

test("a pin to an earlier release has today's values", async () => {
  const { apply, fleet, run, setValues } = await openProject();
  await apply(project(2));
  await apply(project(3));
  await setValues({ KEY: 'new' });
  await fleet.send({ type: 'pinSite', ...PIN, version: 1 }, 0);
  await run(40);
  expect([fleet.versionsAt('a'), fleet.running('KEY')]).toEqual(['d 1', 'a:newnew b:oldold']);
});

test('a member that two releases share has the values of the pinned one', async () => {
  const { apply, fleet, setValues } = await openProject();
  await fleet.send({ type: 'pinSite', ...PIN, version: 1 }, 0);
  await apply(project(2).replace('VERSION: d', `VERSION: "\${DB:-d}"`));
  await setValues({ DB: 'e' });
  await setValues({ DB: 'e' }, 'b');
  expect([fleet.versionsAt('a'), fleet.versionsAt('b')]).toEqual(['d 1', 'e 2']);
});

test('a site that is declared during a rollout starts with the previous release', async () => {
  const { apply, fleet, run } = await openProject(HELD);
  await apply(project(2, HELD));
  await fleet.declare('c', { values: { KEY: 'own' } });
  await fleet.join('c');
  await run(40);
  expect([fleet.versionsAt('c'), fleet.running('KEY')]).toEqual([
    'd 1',
    'a:oldold b:oldold c:ownown',
  ]);
});

test('a pinned site below a region gets new values', async () => {
  const fleet = await WaveFleet.start(['north/a', 'north/b'], {});
  await fleet.declare('north/a', { values: { KEY: 'first' } });
  await fleet.run(20);
  await fleet.send({ type: 'pinSite', ...SHOP, site: 'north/a', version: 1 });
  await fleet.release({ db: '1', till: '2' }, 30);
  await fleet.declare('north/a', { values: { KEY: 'new' } });
  await fleet.run(40);
  expect(fleet.running('KEY')).toBe('north/a:newnew north/b:oldold');
  expect([fleet.versionsAt('north/a'), fleet.versionsAt('north/b')]).toEqual(['1 1', '1 2']);
});

test('a pinned site gets a value that only its own release uses', async () => {
  const fleet = await WaveFleet.start(['a', 'b'], {});
  await fleet.send({ type: 'pinSite', ...PIN, version: 1 });
  fleet.common = { env: { VERSION: '2', KEY: 'fixed' } };
  await fleet.release('2', 30);
  await fleet.declare('a', { values: { KEY: 'new' } });
  await fleet.run(40);
  expect([fleet.running(), fleet.running('KEY')]).toEqual(['a:11 b:22', 'a:newnew b:fixedfixed']);
});

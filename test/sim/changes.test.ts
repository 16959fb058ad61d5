/** Previews, consent and whole files, with the checks of the API on a simulated fleet. */

import { describe, expect, onTestFinished, test } from 'vitest';
import type { ChangeQuery } from '../../src/changes/core/change.ts';
import { ChangeChecker } from '../../src/changes/node/change-checker.ts';
import { must } from '../../src/core/base/assert.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { Prng, pick as pickFrom } from '../../src/core/base/prng.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { expandShop, reconvertShop } from '../../src/features/compose/core/testing/per-site.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { specOf } from './scenario.ts';
import { SHOP, WaveFleet } from './wave-fleet.ts';

type Query = Partial<ChangeQuery>;

class Changer {
  readonly fleet: WaveFleet;
  hasData = true;
  canConvert = true;

  constructor(fleet: WaveFleet) {
    this.fleet = fleet;
  }

  static async start(paths = ['graz', 'ulm', 'upstairs'], common = {}) {
    return new Changer(await WaveFleet.start(paths, common));
  }

  /** Simulated nodes have no disks, so this stands in for their reports. */
  reportData(): void {
    const { state } = this.fleet.context;
    for (const record of state.volumes.all().filter(({ id }) => !id)) {
      const paths = [record.name.split('/')[1] ?? ''];
      state.volumes.update(record, {
        id: state.hash(`${record.name} ${record.child}`).slice(0, 16),
        state: 'present',
        paths,
      });
    }
  }

  get #checker() {
    if (this.hasData) this.reportData();
    const { clock, driver } = this.fleet.root;
    const findConversions = async (state: Parameters<typeof reconvertShop>[0]) =>
      new Map(
        [reconvertShop(state)].flatMap((one) =>
          one ? [['shop', this.canConvert ? { request: one } : null]] : [],
        ),
      );
    const components = { clock, driver: must(driver, 'a driver'), hooks: [{ findConversions }] };
    return new ChangeChecker({ ...components, isReserveLow: () => false, cipher: () => null });
  }

  preview(...parts: ClientRequest[]) {
    return this.#checker.preview({ parts, accepted: [] });
  }

  async harms(...parts: ClientRequest[]) {
    const { harms, results } = await this.preview(...parts);
    expect(results.filter(({ ok }) => !ok)).toEqual([]);
    return harms.map(({ field }) => field);
  }

  /** `meanwhile` runs after the leader's checks, and before the change is committed. */
  submit(parts: ClientRequest[], query: Query = {}, meanwhile?: () => Promise<unknown>) {
    return this.#checker.submit({ parts, accepted: [], ...query }, async (change) => {
      await meanwhile?.();
      const answer = must(this.fleet.root.driver, 'a driver').submit(change, undefined, {
        name: 'ann',
      });
      await this.fleet.run(1);
      return answer;
    });
  }

  async apply(parts: ClientRequest[], query: Query = {}, seconds = 20) {
    const result = await this.submit(parts, query);
    expect(result.ok, JSON.stringify(result)).toBe(true);
    await this.fleet.run(seconds);
  }

  /** The id of each running program, by `site service`. */
  programs() {
    return new Map(
      this.fleet.world.nodes.flatMap(({ host, parent }) =>
        host.running().map((id) => {
          const { service } = must(host.instances.get(id), id).assignment;
          return [`${parent?.machine} ${service}`, id];
        }),
      ),
    );
  }
}

const DATA = { name: 'data', path: 'data' };

/** Equal to the fleet's first release, apart from these fields. A null member is left out. */
function shop(own: Record<string, object | null> = {}, common = {}, name = 'shop') {
  const env = { VERSION: '1', KEY: `\${site.values.KEY}` };
  const update = { provenAfter: '2s', deadline: '20s', maxFailures: 2 };
  const members = Object.entries({ db: {}, till: {}, ...own }).flatMap(([member, fields]) => {
    const volumes = member === 'db' ? [DATA] : [];
    const spec = { replicas: 'per-site', env, update, volumes, ...common, ...fields };
    return fields ? [[member, spec]] : [];
  });
  return applicationRequest(name, Object.fromEntries(members));
}

function resource(kind: string, name: string, spec: object, labels = {}): ClientRequest {
  return { type: 'applyResource', kind, name, labels, spec };
}

const RENAMED = shop({ db: { volumes: [{ ...DATA, name: 'pgdata' }] } });
const ALL = 'graz+ulm+upstairs';

describe('consent', async () => {
  const changer = await Changer.start();

  test.each<[string, ClientRequest, string[]]>([
    ['a new version', shop({}, { command: ['serve', '2'] }), []],
    ['an added member', shop({ cache: {} }), []],
    ['a removed member without data', shop({ till: null }), []],
    ['a new volume', shop({ till: { volumes: [{ name: 'logs', path: 'logs' }] } }), []],
    ['a placement that fails at once', shop({}, { placement: { labels: { floor: '9' } } }), []],
    [
      'a narrower placement',
      shop({}, { placement: { labels: { floor: '0' } } }),
      ['stop:shop@upstairs'],
    ],
    ['a fixed count', shop({}, { replicas: 1 }), [`stop:shop@${ALL}`]],
    ['as many replicas as sites', shop({}, { replicas: 3 }), [`stop:shop@${ALL}`]],
    ['no replicas of a member', shop({ till: { replicas: 0 } }), [`stop:shop-till@${ALL}`]],
    ['no members', shop({ db: null, till: null }), [`stop:shop@${ALL}`]],
    [
      'other members, which run only once',
      shop({ db: null, till: null, pos: { replicas: 1 } }),
      [`stop:shop@${ALL}`],
    ],
    ['a removed database', shop({ db: null }), [`data:shop-db/data@${ALL}`]],
    ['a renamed volume', RENAMED, [`data:shop-db/data@${ALL}`]],
    ['a renamed member', shop({ db: null, pg: { volumes: [DATA] } }), [`data:shop-db/data@${ALL}`]],
    ['a renamed application', shop({}, {}, 'store'), [`data:shop-db/data@${ALL}`]],
    [
      'one that also gains a member',
      shop({ cache: {} }, {}, 'store'),
      [`data:shop-db/data@${ALL}`],
    ],
    ['another application with a database', shop({ till: null, blog: {} }, {}, 'news'), []],
    ['backup: none', shop({ db: { backup: 'none' } }), [`backup:shop-db/data@${ALL}`]],
    [
      'a cache',
      shop({ db: { volumes: [{ ...DATA, cache: true }] } }),
      [`backup:shop-db/data@${ALL}`],
    ],
  ])('%s', async (_, request, harms) => {
    expect(await changer.harms(request)).toEqual(harms);
    if (harms.length === 0) return;
    const details = harms.map((field) => ({ field }));
    expect(await changer.submit([request])).toMatchObject({
      error: { code: 'needs_consent', details },
    });
    expect(changer.fleet.application.version).toBe(1);
  });

  test('a member whose profile is not active has not been removed', async () => {
    expect(await changer.submit([shop({ till: null })], { inactive: ['shop-till'] })).toMatchObject(
      {
        error: { details: [{ message: expect.stringContaining('Its profile is not active') }] },
      },
    );
  });

  test('changes/consent-is-specific', async () => {
    for (const accepted of [['data:shop-db/data@graz+ulm'], ['stop:shop'], ['data:shop-db']])
      expect(await changer.submit([RENAMED], { accepted })).toMatchObject({ ok: false });
  });
});

test('changes/checked-at-commit: consent does not cover a site that has joined since', async () => {
  const changer = await Changer.start(['ulm']);
  const join = async () => {
    await changer.fleet.join('graz');
    await changer.fleet.run(15);
    changer.reportData();
  };
  expect(
    await changer.submit([RENAMED], { accepted: ['data:shop-db/data@ulm'] }, join),
  ).toMatchObject({
    error: { code: 'needs_consent', details: [{ field: 'data:shop-db/data@graz+ulm' }] },
  });
});

test.each([
  [[], 0],
  [['data:shop-db/data'], 2],
])(
  'new storage waits for a second decision, unless the manifest accepts %j',
  async (retired, count) => {
    const changer = await Changer.start(['graz', 'ulm']);
    await changer.apply([RENAMED], { accepted: ['data:shop-db/data'], retired }, 0);
    const records = changer.fleet.context.state.volumes.named('shop-db/data');
    expect(records.filter((one) => one.isAbandoned || one.state === 'lost')).toHaveLength(count);
  },
);

test('rollbacks, pins and unpins ask before they leave data behind', async () => {
  const changer = await Changer.start(['graz', 'ulm']);
  await changer.apply([shop({ till: { volumes: [{ name: 'logs', path: 'logs' }] } })], {}, 30);
  const pin = { type: 'pinSite', ...SHOP, site: 'ulm', version: 1 } as const;
  expect(await changer.harms({ type: 'rollbackApplication', name: 'shop' })).toEqual([
    'data:shop-till/logs@graz+ulm',
  ]);
  expect(await changer.harms(pin)).toEqual(['data:shop-till/logs@ulm']);
  await changer.apply([{ ...pin, version: 2 }]);
  expect(await changer.harms(shop())).toEqual(['data:shop-till/logs@graz']);
  expect(await changer.harms(shop({ db: { backup: 'none' } }))).toContain(
    'backup:shop-db/data@graz+ulm',
  );
  await changer.apply([shop()], { accepted: ['data:shop-till/logs'] });
  expect(await changer.harms({ type: 'unpinSite', ...SHOP, site: 'ulm' })).toEqual([
    'data:shop-till/logs@ulm',
  ]);
});

test('only a region knows which of its sites a narrower placement stops', async () => {
  const changer = await Changer.start(['south/ulm', 'south/upstairs']);
  const narrower = shop({}, { placement: { labels: { floor: '0' } } });
  expect(await changer.harms(narrower)).toEqual(['unchecked:shop@south/ulm+south/upstairs']);
  await changer.apply([narrower], { accepted: ['unchecked:shop'] });
  expect(await changer.harms(shop())).toEqual([]);
});

test('consent also holds for what the log sees of a narrower placement', async () => {
  const changer = await Changer.start();
  const both = shop({ db: { backup: 'none' } }, { placement: { labels: { floor: '0' } } });
  await changer.apply([both], { accepted: await changer.harms(both) });
  expect(changer.fleet.running()).toBe('graz:11 ulm:11');
});

test('a mistyped name in uses needs consent, unlike one that is only added', async () => {
  const changer = await Changer.start(['ulm']);
  const using = (...names: string[]) =>
    shop({
      db: { ports: [{ name: 'sql' }] },
      till: { uses: names.map((service) => ({ service })) },
    });
  await changer.apply([using('db')], {}, 0);
  expect(await changer.harms(using('bd'))).toEqual(['uses:shop-till@ulm']);
  expect(await changer.harms(using('db', 'later'))).toEqual([]);
});

test('the label of a node cannot stop its services without consent', async () => {
  const changer = await Changer.start(['root'], { placement: { labels: { floor: '0' } } });
  const label = (labels: Record<string, string>) =>
    changer.harms({ type: 'labelNode', node: 'box', labels });
  expect([await label({ floor: '2' }), await label({ room: '2' })]).toEqual([
    ['stop:shop@root'],
    [],
  ]);
});

test('a new service asks before it starts empty beside the data of a deleted one', async () => {
  const changer = await Changer.start(['ulm']);
  changer.reportData();
  await changer.fleet.send({ type: 'deleteApplication', name: 'shop' });
  expect(await changer.harms(shop({ db: null, pg: { volumes: [DATA] } }))).toEqual([
    'data:shop-db/data@ulm',
  ]);
  expect(await changer.harms(shop())).toEqual([]);
});

test('a deleted per-site application asks before it returns at one site only', async () => {
  const changer = await Changer.start(['graz', 'ulm']);
  changer.reportData();
  await changer.fleet.send({ type: 'deleteApplication', name: 'shop' });
  expect(await changer.harms(shop({}, { replicas: 1 }))).toEqual(['stop:shop-db@graz+ulm']);
  expect(await changer.harms(shop())).toEqual([]);
});

test('the labels and values of a per-site project count, also below a region', async () => {
  const changer = await Changer.start(['ulm', 'south/graz'], { runtime: 'container', image: 'db' });
  const { fleet } = changer;
  await fleet.send({ type: 'deleteApplication', name: 'shop' });
  const site = (name: string, labels: object, values = {}) =>
    resource('Site', name, { values }, labels);
  const project = (env: string) => {
    const text = `{services: {pg: {image: pg, environment: {A: "\${A:-}"}, volumes: ["pg:/pg"], tmpfs: ["\${DIR:-/tmp}"]}}, volumes: {pg: {}}}`;
    const expanded = expandShop(fleet.context.state, text, { labels: { env } });
    return applicationKind.applyRequest(must(expanded.ok ? expanded.value : null, 'a project'));
  };
  const live = { env: 'live' };
  await changer.apply([site('ulm', live), site('south/graz', live), site('lab', { env: 'test' })]);
  await changer.apply([project('live')], {}, 60);
  expect(await changer.harms(project('test'))).toEqual(['stop:shop@south/graz+ulm']);
  expect(await changer.harms(site('south/graz', {}))).toEqual(['stop:shop@south/graz']);
  expect(await changer.harms({ type: 'deleteResource', kind: 'Site', name: 'ulm' })).toEqual([
    'stop:shop@ulm',
  ]);
  expect(await changer.harms(site('ulm', live, { DIR: '/pg/base' }))).toEqual(['data:shop/pg@ulm']);
  const defaults = resource('ValueSet', 'defaults', { values: { DIR: '/pg/base' } });
  expect(await changer.harms(defaults)).toEqual(['data:shop/pg@south/graz+ulm']);
  const { effects, harms } = await changer.preview(site('ulm', live, { A: '1' }));
  expect([harms, effects.map(({ action, site }) => `${site} ${action}`).sort()]).toEqual([
    [],
    ['south/graz stay', 'ulm restart'],
  ]);
  changer.canConvert = false;
  expect(await changer.harms(site('ulm', live, { A: '1' }))).toEqual(['unchecked:shop@ulm']);
});

describe('a file', () => {
  const config = resource('Config', 'motd', { data: { A: '1' } });
  const spec = specOf({ configs: [{ name: 'motd' }, { name: 'other' }] });
  const web = { type: 'applyService', name: 'web', labels: {}, spec } as const;
  const other = resource('Config', 'other', { data: {} });
  const REFUSED = { value: { results: [{ ok: true }, { error: { code: 'conflict' } }] } };

  test('is applied whole or not at all (changes/all-or-nothing)', async () => {
    const changer = await Changer.start(['ulm']);
    const { state } = changer.fleet.context;
    expect(await changer.submit([config, web])).toMatchObject(REFUSED);
    await changer.apply([other], {}, 0);
    const remove = () =>
      changer.submit([{ type: 'deleteResource', kind: 'Config', name: 'other' }]);
    expect(await changer.submit([config, web], {}, remove)).toMatchObject(REFUSED);
    expect(state.resource('Config', 'motd')).toBeUndefined();
    await changer.apply([config, other, web]);
    expect(changer.programs().has('ulm web')).toBe(true);
  });

  test('whose settings would block the log is checked whole, and committed in parts', async () => {
    const changer = await Changer.start();
    const sites = ['graz', 'ulm'].map((name) => resource('Site', name, { values: { KEY: name } }));
    const { changeWork } = limits;
    Object.assign(limits, { changeWork: 5 });
    onTestFinished(() => void Object.assign(limits, { changeWork }));
    let entries = 0;
    const count = async () => (entries += 1);
    expect(await changer.submit([...sites, web], {}, count)).toMatchObject({
      value: { effect: 'unchanged' },
    });
    expect(await changer.submit(sites, {}, count)).toMatchObject({ value: { effect: 'changed' } });
    await changer.fleet.run(30);
    expect([entries, changer.fleet.running('KEY')]).toEqual([
      2,
      'graz:grazgraz ulm:ulmulm upstairs:oldold',
    ]);
  });

  test('is refused if one of its resources has changed since the preview', async () => {
    const changer = await Changer.start(['ulm']);
    const mine = shop({}, { command: ['mine'] });
    const { basis } = await changer.preview(config, mine);
    await changer.apply([other], {}, 5);
    expect((await changer.preview(config, mine)).basis).toBe(basis);
    await changer.apply([shop({}, { command: ['theirs'] })]);
    expect(await changer.submit([config, mine], { basis })).toMatchObject({
      error: { code: 'changed_since_preview' },
    });
    await changer.apply([config, mine], { basis: (await changer.preview(config, mine)).basis });
  });
});

test.each([1, 2, 3])('what a preview says is what then happens (seed %i)', async (seed) => {
  const random = new Prng(seed);
  const pick = <Item>(...items: Item[]) => pickFrom(random, items);
  const changer = await Changer.start();
  changer.hasData = false; // a site that returns would wait for it
  const seen = new Set<string>();
  for (let step = 0; step < 10; step += 1) {
    const member = () =>
      pick<object>({}, {}, { command: ['other'] }, { stopGrace: '3s' }, { env: {} });
    const members = {
      db: member(),
      till: pick(member(), member(), { replicas: 0 }),
      cache: pick(member(), null),
    };
    const placement = pick({}, {}, { labels: { floor: '0' } });
    const name = pick('graz', 'ulm', 'upstairs');
    const values = { KEY: pick('a', 'b') };
    const setting = pick(
      resource('Site', name, { values }, { name }),
      resource('ValueSet', 'defaults', { values }),
    );
    const pin = { ...SHOP, site: 'graz' };
    if (step === 6)
      await changer.apply([
        { type: 'pinSite', ...pin, version: changer.fleet.application.version },
      ]);
    const parts = pick(
      [setting],
      [shop(members, { placement })],
      [setting, shop(members, { placement })],
    );
    const { effects, harms } = await changer.preview(...parts);
    const before = changer.programs();
    await changer.apply(parts, { accepted: harms.map(({ field }) => field) }, 40);
    const after = changer.programs();
    const happened = [...new Set([...before.keys(), ...after.keys()])].flatMap((key) => {
      if (before.get(key) === after.get(key)) return [];
      return `${key} ${!before.has(key) ? 'start' : after.has(key) ? 'restart' : 'stop'}`;
    });
    const predicted = effects.flatMap(({ action, service, site }) =>
      action === 'stay' ? [] : `${site} ${service} ${action}`,
    );
    expect(predicted.sort(), `step ${step}: ${predicted} / ${happened}`).toEqual(happened.sort());
    for (const { action } of effects) seen.add(action);
    const stopped = happened
      .filter((one) => one.endsWith('db stop'))
      .map((one) => one.split(' ')[0]);
    for (const site of stopped) expect(harms.map(({ field }) => field).join()).toContain(site);
  }
  expect([...seen].sort()).toEqual(['restart', 'start', 'stay', 'stop']);
});

test('the answer names the services that a setting reaches, and whether they restart', async () => {
  const changer = await Changer.start(['ulm']);
  const setKey = (KEY: string): ClientRequest => {
    return {
      type: 'applyResource',
      kind: 'ValueSet',
      name: 'defaults',
      labels: {},
      spec: { values: { KEY } },
    };
  };
  const services = ['shop-db', 'shop-till'].map((name) => ({ name, version: 1, isRevised: true }));
  expect(await changer.submit([setKey('new')])).toMatchObject({ value: { services } });
  expect(await changer.submit([setKey('new')])).not.toHaveProperty('value.services');
  const site = { type: 'applyResource', kind: 'Site', name: 'new', labels: {}, spec: {} } as const;
  expect(await changer.submit([site])).toMatchObject({
    value: { services: [{ isRevised: false }, { isRevised: false }] },
  });
});

/**
 * A site finishes or rolls back an update without its uplink, whatever the kind of `replicas` and
 * whenever the link or the power fails (ADR 0025), in virtual time.
 */

import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { Scenario } from '../sim/scenario.ts';

const SECOND = 1_000;
const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };

/** A root with sites that run the service `db`. A version whose name begins with `bad` crashes. */
class Fleet {
  readonly scenario: Scenario;
  readonly #spec: object;

  private constructor(scenario: Scenario, spec: object) {
    this.scenario = scenario;
    this.#spec = spec;
  }

  static async start(spec: object, nodes: number, clusters = 1): Promise<Fleet> {
    const fleet = new Fleet(await Scenario.boot({ clusters }, nodes), spec);
    await fleet.apply('1');
    await fleet.scenario.settled();
    await fleet.run(12 * SECOND);
    return fleet;
  }

  apply(VERSION: string, more = {}): Promise<void> {
    return this.scenario.apply('db', { ...this.#spec, env: { VERSION }, ...more });
  }

  /** The versions that run at the site, sorted. */
  versions(site = 'c1'): (string | undefined)[] {
    return this.#programs(site)
      .map(({ version }) => version)
      .sort();
  }

  #programs(site: string) {
    return this.scenario.world.nodes
      .filter(({ name }) => name.startsWith(site))
      .flatMap(({ host }) =>
        host.running().map((id) => ({
          host,
          id,
          version: host.instances.get(id)?.assignment.spec.env.VERSION,
        })),
      );
  }

  /** Lets time pass, and calls `observe` ten times a second. */
  async run(ms: number, observe = () => {}): Promise<void> {
    for (let passed = 0; passed < ms; passed += 100) {
      await this.scenario.world.run(Math.min(100, ms - passed));
      for (const { host, id, version } of this.#programs(''))
        if (version?.startsWith('bad')) host.crash(id);
      observe();
    }
  }

  /** Resolves as soon as the site has stored a version that it did not have. */
  async untilReceived(): Promise<void> {
    const generation = () => this.site.driver?.core.state.services.get('parent:db')?.generation;
    const before = generation();
    await this.scenario.world.until(() => generation() !== before, 10 * SECOND, 'c1 has it');
  }

  get site() {
    return this.scenario.world.orchestrator('c1');
  }

  get view() {
    const { clock, driver } = this.scenario.root;
    const { core } = must(driver, 'the root');
    return serviceView(must(core.state.services.get('db'), 'db'), core.viewContext(clock.nowMs()));
  }

  async cutPower(): Promise<void> {
    const machines = [this.site, ...this.scenario.world.nodes];
    for (const machine of machines) machine.cutPower();
    await this.scenario.world.run(SECOND);
    for (const machine of machines) machine.start();
  }
}

const SERVICES = [
  { nodes: 1, count: 1, spec: { replicas: 1, ...VOLUME } },
  { nodes: 1, count: 1, spec: { replicas: 1, ports: [{ name: 'http', hostPort: 8080 }] } },
  { nodes: 1, count: 1, spec: { replicas: 1, resources: { cpu: 1.5 } } },
  { nodes: 1, count: 2, spec: { replicas: 2, update: { strategy: 'recreate' } } },
  { nodes: 1, count: 3, spec: { replicas: 3 } },
  { nodes: 2, count: 2, spec: { replicas: 2, ...VOLUME } },
  { nodes: 1, count: 1, spec: { replicas: 'per-site', ...VOLUME } },
  { nodes: 2, count: 2, spec: { replicas: 'per-node', update: { order: 'stop-first' } } },
];

describe.each(SERVICES)('a site with $nodes nodes and $spec', ({ count, nodes, spec }) => {
  const all = (version: string) => Array(count).fill(version);

  it('finishes an update without its uplink', async () => {
    const fleet = await Fleet.start(spec, nodes);
    await fleet.apply('2');
    await fleet.untilReceived();
    fleet.scenario.cutOff('c1');
    let downMs = 0;
    await fleet.run(40 * SECOND, () => (downMs += fleet.versions().length === 0 ? 100 : 0));
    expect(fleet.versions()).toEqual(all('2'));
    expect(downMs).toBeLessThanOrEqual(SECOND);
    const starts = fleet.scenario.starts();
    fleet.scenario.reconnect('c1');
    await fleet.scenario.settled();
    expect([fleet.view.generation, fleet.scenario.starts()]).toEqual([2, starts]);
  });

  it('rolls back without its uplink, and the root learns why', async () => {
    const fleet = await Fleet.start(spec, nodes);
    await fleet.apply('bad');
    await fleet.untilReceived();
    fleet.scenario.cutOff('c1');
    await fleet.run(12 * SECOND);
    expect(fleet.versions()).toEqual(all('1'));
    const starts = fleet.scenario.starts();
    fleet.scenario.reconnect('c1');
    await fleet.run(40 * SECOND);
    expect(fleet.view.failedUpdate?.reason).toMatch(/^c1 rolled back: .*exited with code 1/);
    expect([fleet.versions(), fleet.scenario.starts()]).toEqual([all('1'), starts]);
  });

  it.each([
    ['2', '2'],
    ['bad', '1'],
  ])('ends an update to version %s on %s after a power cut at any step', async (to, expected) => {
    for (const afterMs of [0, 10, 30, 70, 150, 300, 2_000, 7_500]) {
      const fleet = await Fleet.start(spec, nodes);
      await fleet.apply(to);
      await fleet.untilReceived();
      fleet.scenario.cutOff('c1');
      await fleet.run(afterMs);
      await fleet.cutPower();
      await fleet.run(40 * SECOND);
      expect([afterMs, fleet.versions()]).toEqual([afterMs, all(expected)]);
    }
  });
});

describe('a service with several instances at each of two sites', () => {
  const spec = { replicas: 4, placement: { policy: 'spread' } };

  it('is one service at each site', async () => {
    const fleet = await Fleet.start(spec, 2, 2);
    const services = [...must(fleet.site.driver, 'c1').core.state.services.values()];
    expect(services).toMatchObject([{ key: 'parent:db', replicas: 2 }]);
  });

  it('keeps a failing version away from the second site', async () => {
    const fleet = await Fleet.start({ ...spec, update: { order: 'stop-first' } }, 2, 2);
    await fleet.apply('bad');
    let fewest = 4;
    await fleet.run(30 * SECOND, () => (fewest = Math.min(fewest, fleet.versions('').length)));
    expect([fewest, fleet.versions('')]).toEqual([3, ['1', '1', '1', '1']]);
  });

  it('runs one canary until it is promoted, and none after a rollback', async () => {
    const fleet = await Fleet.start({ ...spec, update: { strategy: 'canary' } }, 2, 2);
    const { root, world } = fleet.scenario;
    await fleet.apply('2');
    await fleet.run(30 * SECOND);
    expect(fleet.versions('')).toEqual(['1', '1', '1', '1', '2']);
    const starts = fleet.scenario.starts();
    await world.submit(root, { type: 'rollbackService', name: 'db' });
    await fleet.run(30 * SECOND);
    expect([fleet.versions(''), fleet.scenario.starts()]).toEqual([['1', '1', '1', '1'], starts]);
    await fleet.apply('3');
    await fleet.run(30 * SECOND);
    await world.submit(root, {
      type: 'steerRollout',
      action: 'promote',
      kind: 'Service',
      name: 'db',
    });
    await fleet.run(60 * SECOND);
    expect(fleet.versions('')).toEqual(['3', '3', '3', '3']);
  });

  it('never runs two versions with the strategy recreate', async () => {
    const fleet = await Fleet.start({ ...spec, update: { strategy: 'recreate' } }, 2, 2);
    await fleet.apply('2');
    await fleet.run(20 * SECOND, () => expect(new Set(fleet.versions('')).size).toBeLessThan(2));
    expect(fleet.versions('')).toEqual(['2', '2', '2', '2']);
  });
});

describe.each([1, 'per-site'])('an offline site with replicas: %s', (replicas) => {
  it('starts only the last of ten versions, and rolls that back to its own last one', async () => {
    const fleet = await Fleet.start({ replicas, ...VOLUME }, 1);
    fleet.scenario.cutOff('c1');
    await fleet.run(70 * SECOND);
    for (let version = 2; version <= 10; version++) await fleet.apply(String(version));
    await fleet.apply('bad');
    fleet.scenario.reconnect('c1');
    const seen = new Set<string | undefined>();
    await fleet.run(60 * SECOND, () => fleet.versions().map((one) => seen.add(one)));
    expect([[...seen], fleet.versions()]).toEqual([['1'], ['1']]);
    expect(fleet.view.failedUpdate).not.toBeNull();
  });

  it("holds an operator's rollback until the root has a newer version", async () => {
    const fleet = await Fleet.start({ replicas, ...VOLUME }, 1);
    await fleet.apply('2');
    await fleet.run(30 * SECOND);
    fleet.scenario.cutOff('c1');
    await fleet.scenario.world.submit(fleet.site, { type: 'rollbackService', name: 'parent:db' });
    await fleet.cutPower();
    fleet.scenario.reconnect('c1');
    await fleet.run(60 * SECOND);
    expect(fleet.versions()).toEqual(['1']);
    expect(fleet.view.reason).toContain('c1 rolled back from version 2 to 1');
    await fleet.apply('3');
    await fleet.run(10 * SECOND);
    expect(fleet.versions()).toEqual(['3']);
  });

  it('replaces a deleted service on its data, even if the link fails while the old one stops', async () => {
    const fleet = await Fleet.start({ replicas, ...VOLUME }, 2);
    const { root, world } = fleet.scenario;
    const places = fleet.scenario.places('db');
    fleet.scenario.cutOff('c1');
    await world.submit(root, { type: 'deleteService', name: 'db' });
    await fleet.apply('2');
    await fleet.run(SECOND);
    expect(root.driver?.core.state.instancesOn('c1')).toMatchObject([
      { leaving: 'deleting' },
      { leaving: null },
    ]);
    fleet.scenario.reconnect('c1');
    await fleet.untilReceived();
    fleet.scenario.cutOff('c1');
    await fleet.run(40 * SECOND, () => expect(fleet.versions().length).toBeLessThan(2));
    expect([fleet.versions(), fleet.scenario.places('db')]).toEqual([['2'], places]);
  });

  it('never rolls back to a service that was deleted meanwhile', async () => {
    const fleet = await Fleet.start({ replicas, ...VOLUME }, 1);
    fleet.scenario.cutOff('c1');
    await fleet.scenario.world.submit(fleet.scenario.root, { type: 'deleteService', name: 'db' });
    await fleet.apply('bad');
    fleet.scenario.reconnect('c1');
    await fleet.run(60 * SECOND);
    expect(fleet.versions()).toEqual([]);
  });
});

it('starts the old version after a drain while the new one cannot be downloaded', async () => {
  const fleet = await Fleet.start({ replicas: 'per-site', ...VOLUME }, 1);
  const { world } = fleet.scenario;
  const { host } = must(world.nodes[0], 'a node');
  const downloads: (() => void)[] = [];
  host.download = () => new Promise((resolve) => downloads.push(resolve));
  await fleet.apply('2');
  await fleet.untilReceived();
  fleet.scenario.cutOff('c1');
  await world.submit(fleet.site, {
    type: 'drainChild',
    child: 'n1',
    draining: true,
    isForced: true,
  });
  await fleet.run(20 * SECOND);
  expect(fleet.versions()).toEqual([]);
  await world.submit(fleet.site, { type: 'drainChild', child: 'n1', draining: false });
  await world.submit(fleet.site, { type: 'cordonChild', child: 'n1', cordoned: false });
  await fleet.run(20 * SECOND);
  expect(fleet.versions()).toEqual(['1']);
  for (const finish of downloads) finish();
  await fleet.run(5 * SECOND);
  expect(fleet.versions()).toEqual(['2']);
});

it.each([1, 'per-site'])(
  'waits for a missing volume instead of rolling back, with replicas: %s',
  async (replicas) => {
    const fleet = await Fleet.start({ replicas, ...VOLUME }, 1);
    const { host } = must(fleet.scenario.world.nodes[0], 'a node');
    const { download } = host;
    host.download = () => Promise.reject(new CodedError('volume_missing', 'db/data'));
    await fleet.apply('2', { update: { deadline: '20s' }, restart: { maxBackoff: '2s' } });
    await fleet.run(40 * SECOND);
    expect([fleet.versions(), fleet.view.generation]).toEqual([['1'], 2]);
    expect(fleet.view.reason).toContain('A volume is missing');
    host.download = download;
    await fleet.run(20 * SECOND);
    expect([fleet.versions(), fleet.view.generation]).toEqual([['2'], 2]);
  },
);

it.each([
  { replicas: 1, loses: 'uplink' },
  { replicas: 1, loses: 'power' },
  { replicas: 'per-site', loses: 'uplink' },
  { replicas: 'per-site', loses: 'power' },
])(
  'does not count the silence of a site without $loses as proof, with replicas: $replicas',
  async ({ loses, replicas }) => {
    const fleet = await Fleet.start({ replicas, ...VOLUME, update: { provenAfter: '1s' } }, 1);
    const { scenario } = fleet;
    await fleet.apply('bad');
    await scenario.world.until(() => fleet.versions().includes('bad'), 10 * SECOND, 'it starts');
    // The last report that reaches the root says that the new version is ready.
    await scenario.world.run(300);
    scenario.cutOff('c1');
    const machines = loses === 'power' ? [fleet.site, ...scenario.world.nodes] : [];
    for (const machine of machines) machine.cutPower();
    await fleet.run(12 * SECOND);
    scenario.reconnect('c1');
    // The site reconnects to the root before it has heard from its node.
    for (const machine of machines) {
      machine.start();
      await fleet.run(3 * SECOND);
    }
    await fleet.run(40 * SECOND);
    expect([fleet.versions(), fleet.view.generation]).toEqual([['1'], 1]);
    expect(fleet.view.failedUpdate?.reason).toMatch(/has failed 5 times: exited with code 1/);
  },
);

it('does not release a version to the next site on the word of a silent one', async () => {
  const spec = { replicas: 'per-site', ...VOLUME, update: { provenAfter: '1s' } };
  const fleet = await Fleet.start(spec, 1, 2);
  const { scenario } = fleet;
  await fleet.apply('bad');
  await scenario.world.until(() => fleet.versions('').includes('bad'), 10 * SECOND, 'it starts');
  const [first, next] = fleet.versions('c1').includes('bad') ? ['c1', 'c2'] : ['c2', 'c1'];
  await scenario.world.run(300);
  scenario.cutOff(first);
  // Once the first site counts as offline, the rollout rightly tries another one.
  await fleet.run(3 * SECOND, () => expect(fleet.versions(next)).toEqual(['1']));
});

it('does not count the silence of a node as proof', async () => {
  const fleet = await Fleet.start({ replicas: 1, ...VOLUME, update: { provenAfter: '1s' } }, 1);
  const { world } = fleet.scenario;
  await fleet.apply('bad');
  await world.until(() => fleet.versions().includes('bad'), 10 * SECOND, 'it starts');
  await world.run(300);
  fleet.scenario.cutOff('c1');
  for (const node of world.nodes) node.cutPower();
  await fleet.run(12 * SECOND);
  for (const node of world.nodes) node.start();
  await fleet.run(40 * SECOND);
  expect(fleet.versions()).toEqual(['1']);
});

describe.each([{}, VOLUME])('a service with %o whose kind of replicas changes', (data) => {
  it.each([
    ['per-site', 1, 1],
    ['per-node', 1, 1],
    [1, 'per-site', 3],
    ['per-site', 2, 2],
  ])('goes from %s to %s', async (from, to, count) => {
    for (const version of ['1', '2', 'bad']) {
      const fleet = await Fleet.start({ replicas: from, ...data }, 1, 3);
      const before = fleet.versions('');
      await fleet.apply(version, { replicas: to });
      await fleet.run(90 * SECOND);
      const expected = version === 'bad' ? before : Array(count).fill(version);
      expect
        .soft([version, fleet.versions(''), fleet.view.phase])
        .toEqual([version, expected, 'RUNNING']);
    }
  });
});

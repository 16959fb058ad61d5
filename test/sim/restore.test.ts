/** What a restored orchestrator sends to its children, before and after the review (ADR 0033). */

import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { apply } from '../../src/core/orchestrator/state/apply.ts';
import { assertState, OrchestratorState } from '../../src/core/orchestrator/state/state.ts';
import { sha256 } from '../../src/drivers/sha256.ts';
import { RestoreReviewer } from '../../src/features/recovery/core/review.ts';
import { holdRestoredState } from '../../src/features/recovery/core/state.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { decideEnrolment } from '../../src/services/enrolment/core/decide.ts';
import { Scenario } from './scenario.ts';
import { SHOP, WaveFleet } from './wave-fleet.ts';

class RestoredFleet {
  readonly scenario: Scenario;
  readonly #machine: Scenario['root'];
  #backup = '';

  constructor(scenario: Scenario, name: string) {
    this.scenario = scenario;
    this.#machine = scenario.world.orchestrator(name);
  }

  /** With `clusters`, each site has one box. Without, three nodes belong to the root. */
  static async boot(clusters: number, name = 'root'): Promise<RestoredFleet> {
    // The checkers assume that no log ever loses an entry.
    const knobs = { clusters, isUnchecked: true } as const;
    return new RestoredFleet(await Scenario.boot(knobs, clusters > 0 ? 1 : 3), name);
  }

  get core() {
    return must(this.#machine.driver, 'a driver').core;
  }

  /** Changes whenever an instance starts or stops anywhere. */
  get activity() {
    const { scenario } = this;
    return [scenario.starts(), ...scenario.world.nodes.map(({ host }) => host.running())];
  }

  async pass(seconds = 20): Promise<void> {
    await this.scenario.world.run(seconds * 1_000);
    assertState(this.core.state);
  }

  async release(name: string, version: number, more: object = {}): Promise<void> {
    const update = { provenAfter: '1s', deadline: '30s' };
    await this.scenario.apply(name, {
      replicas: 'per-node',
      env: { V: `${version}` },
      update,
      ...more,
    });
    await this.pass();
  }

  backUp(): void {
    this.#backup = JSON.stringify(this.core.state);
  }

  async restore(): Promise<void> {
    const machine = this.#machine;
    const state = OrchestratorState.fromJSON(JSON.parse(this.#backup), sha256);
    const command = { type: 'recovered', epoch: 'new', id: '', name: '', former: [] } as const;
    apply(state, { atMs: machine.clock.nowMs(), command });
    holdRestoredState(state, 0);
    machine.cutPower();
    machine.disk.content.snapshot = { index: 1, content: Buffer.from(JSON.stringify(state)) };
    machine.disk.content.entries = [];
    machine.start();
    await this.pass();
  }

  review(...names: string[]) {
    return this.core.local(RestoreReviewer).review(names);
  }

  get differences() {
    return Object.fromEntries(this.review().view.members.map((one) => [one.name, one.differences]));
  }

  async accept(...names: string[]): Promise<void> {
    const request = must(this.review(...names).acceptance, 'something to accept');
    expect(await this.scenario.world.submit(this.#machine, request)).toMatchObject({ ok: true });
    await this.pass();
  }
}

const DATA = { volumes: [{ name: 'data', path: 'data' }] };

describe.each([
  { clusters: 3, names: ['c1', 'c2', 'c3'] as const },
  { clusters: 0, names: ['n1', 'n2', 'n3'] as const },
])('a restored root with the children $names', ({ clusters, names }) => {
  const [first, second, third] = names;
  const everywhere = (lines: string[]) => Object.fromEntries(names.map((name) => [name, lines]));

  test('restore/hold-until-accepted: only accepted children change', async () => {
    const fleet = await RestoredFleet.boot(clusters);
    await fleet.release('db', 1, DATA);
    fleet.backUp();
    await fleet.release('db', 2, DATA);
    await fleet.release('web', 1);
    const before = fleet.activity;
    fleet.scenario.cutOff(third);
    await fleet.restore();
    await fleet.pass(70);
    const lines = ['service db is replaced (env.V)', 'service web stops'];
    expect(fleet.activity).toEqual(before);
    expect(fleet.differences).toEqual({ ...everywhere(lines), [third]: null });

    await fleet.accept(first);
    expect(fleet.scenario.places('web')).toHaveLength(2);
    expect(Object.keys(fleet.differences)).toEqual([second, third]);
    await fleet.accept();
    fleet.scenario.reconnect(third);
    await fleet.pass();
    expect(fleet.differences).toEqual({ [third]: lines });

    // A held child does not block the updates of the others.
    const starts = fleet.scenario.starts();
    await fleet.release('db', 3, DATA);
    expect(fleet.scenario.starts()).toBe(starts + 2);
    expect(fleet.activity.at(-1)).toEqual(before.at(-1));
  });

  test('restore/no-detour: with the current manifests, accepting restarts nothing', async () => {
    const fleet = await RestoredFleet.boot(clusters);
    const { scenario } = fleet;
    const releaseShop = async (V: string, more = {}) => {
      const member = { replicas: 'per-site', env: { V }, update: { provenAfter: '1s' } };
      const members = {
        'Config/motd': { data: { V } },
        store: { ...member, ...DATA },
        till: { ...member, configs: [{ name: 'motd' }] },
        ...more,
      };
      expect(
        await scenario.world.submit(scenario.root, applicationRequest('shop', members)),
      ).toMatchObject({ ok: true });
      await fleet.pass(40);
    };
    const applyCurrent = async () => {
      await fleet.release('db', 3, DATA);
      await fleet.release('web', 1, { replicas: 2, ...DATA });
      await releaseShop('2', { cache: { replicas: 'per-site' } });
    };
    await fleet.release('db', 1, DATA);
    await releaseShop('1', { old: { replicas: 'per-site' } });
    fleet.backUp();
    await fleet.release('db', 2, DATA);
    await applyCurrent();
    const before = fleet.activity;
    await fleet.restore();
    const { code } = fleet.review().view;
    await applyCurrent();
    expect(fleet.differences).toEqual(everywhere([]));
    expect(fleet.review().view.differences).toEqual([]);
    expect(fleet.review().view.code).not.toBe(code);
    await fleet.accept(third);
    await fleet.accept();
    expect(fleet.activity).toEqual(before);
    expect(scenario.views('db').map(({ state }) => state)).toEqual(names.map(() => 'RUNNING'));

    const starts = scenario.starts();
    await releaseShop('3', { cache: { replicas: 'per-site' } });
    expect(scenario.starts()).toBe(starts + 2 * Math.max(clusters, 1));
  });

  test('restore/no-detour: a newer version replaces the running one directly', async () => {
    const fleet = await RestoredFleet.boot(clusters);
    await fleet.release('db', 1, DATA);
    fleet.backUp();
    await fleet.release('db', 2, DATA);
    const starts = fleet.scenario.starts();
    await fleet.restore();
    await fleet.release('db', 3, DATA);
    const { root, world } = fleet.scenario;
    await world.submit(root, must(fleet.review().acceptance, 'something to accept'));
    const { state } = fleet.core;
    expect(state.instancesOf('db').map((one) => state.specOf(one).env.V)).toEqual(['3', '3', '3']);
    await fleet.pass();
    expect(fleet.scenario.starts()).toBe(starts + 3);
  });

  test('the successor of an instance on a dead child keeps running', async () => {
    const fleet = await RestoredFleet.boot(clusters);
    await fleet.release('web', 1, { replicas: 1 });
    fleet.backUp();
    fleet.scenario.cutOff(must(fleet.core.state.instancesOf('web')[0]?.child, 'a child'));
    await fleet.pass(100);
    expect(fleet.scenario.places('web')).toHaveLength(2);
    const before = fleet.activity;
    await fleet.restore();
    await fleet.accept();
    expect(fleet.activity).toEqual(before);
  });
});

test.each([
  ['removeChild', 'viewer'],
  ['revokeSite', 'enrol'],
] as const)('sites report a %s and a revoked %s token after the backup', async (type, role) => {
  const fleet = await RestoredFleet.boot(2);
  const { root, world } = fleet.scenario;
  const token = { id: 'leaked', secretHash: 'h', expiresAtMs: null, uses: null };
  await world.submit(root, { type: 'createToken', role, ...token });
  fleet.backUp();
  fleet.scenario.cutOff('c2');
  await world.submit(root, { type, child: 'c2' });
  await world.submit(root, { type: 'revokeToken', id: 'leaked' });
  await fleet.pass();
  fleet.scenario.reconnect('c2');
  await fleet.restore();
  await fleet.release('web', 1);
  await fleet.accept();
  expect(fleet.scenario.places('web')).toEqual(['c1/n1']);
  expect([...fleet.core.state.tokens.keys()]).toEqual([]);
  const removal = 'c1 reports that it was removed after the backup';
  expect(fleet.review()).toMatchObject({
    acceptance: null,
    view: { members: [{ name: 'c2', removal, differences: ['service web starts'] }] },
  });
  await fleet.accept('c2');
  expect(fleet.review().view.differences).toEqual([`c2 is already accepted, although ${removal}`]);
});

test('enrolment/serial-works-once: a restored enrolment token claims no site', async () => {
  const fleet = await RestoredFleet.boot(1);
  const { root, world } = fleet.scenario;
  const token = { type: 'createToken', secretHash: 'h', expiresAtMs: null, uses: null } as const;
  await world.submit(root, { ...token, id: 'old', role: 'enrol' });
  await world.submit(root, { ...token, id: 'join', role: 'worker' });
  fleet.backUp();
  await fleet.restore();
  await fleet.accept();
  await world.submit(root, { ...token, id: 'new', role: 'enrol' });
  const spec = { enrol: { serial: 'sn', until: '2999-01-01' } };
  await world.submit(root, { type: 'applyResource', kind: 'Site', name: 'ulm', labels: {}, spec });
  const { state } = fleet.core;
  const decide = (tokenId: string) =>
    decideEnrolment(state, { machine: 'box', serial: 'sn', tokenId }, 0).do;
  expect([...state.tokens.keys()]).toEqual(['old', 'new']);
  expect([decide('old'), decide('new')]).toEqual(['wait', 'claim']);
  await world.submit(root, {
    type: 'approveMachine',
    machine: 'box',
    name: 'ulm',
    role: 'cluster',
  });
  expect(decide('old')).toBe('join');
});

test('a restored site catches up with its parent, and keeps what its node runs', async () => {
  const fleet = await RestoredFleet.boot(1, 'c1');
  await fleet.release('db', 1, DATA);
  fleet.backUp();
  await fleet.release('db', 2, DATA);
  // Together, these need more than one part of an inventory.
  const files = [{ path: 'large', text: 'x'.repeat(60_000) }];
  for (const name of ['a', 'b', 'c']) await fleet.release(name, 1, { files });
  const before = fleet.activity;
  await fleet.restore();
  expect(fleet.differences).toEqual({ n1: [] });
  await fleet.accept();
  expect(fleet.activity).toEqual(before);
  expect(fleet.scenario.views('db')).toMatchObject([{ state: 'RUNNING' }]);
});

test('restore/hold-until-accepted: a site keeps its newer files and users', async () => {
  const fleet = await RestoredFleet.boot(1);
  const { root, world } = fleet.scenario;
  const declare = async (kind: string, name: string, spec: object) => {
    const request = { type: 'applyResource', kind, name, labels: {}, spec } as const;
    expect(await world.submit(root, request)).toMatchObject({ ok: true });
  };
  fleet.backUp();
  await declare('Config', 'motd', { data: { text: 'hello' }, nodes: { select: '' } });
  await declare('RoleBinding', 'staff', {
    role: 'viewer',
    users: [],
    groups: ['staff'],
    namespaces: [],
    clusters: [],
  });
  await fleet.pass(5);
  await fleet.restore();
  const { access, parentContents } = must(world.orchestrator('c1').driver, 'c1').core.state;
  expect([access.inherited.length, parentContents.size]).toEqual([1, 1]);
  expect(fleet.differences).toEqual({
    c1: ['the files of config motd are removed', 'users, their tokens or their roles change'],
  });
  await fleet.accept();
  expect([access.inherited.length, parentContents.size]).toEqual([0, 0]);
});

test('restore/no-unseen-field: the review names pins and settings that would change', async () => {
  const shops = await WaveFleet.start(['a', 'b'], {});
  const fleet = new RestoredFleet(shops, 'root');
  const window = { timeZone: 'UTC', maintenanceWindows: [{ from: '02:00', to: '04:00' }] };
  const change = async () => {
    await shops.declare('a', { ...window, link: 'metered' });
    await shops.send({ type: 'pinSite', ...SHOP, site: 'b', version: 1 });
  };
  fleet.backUp();
  await change();
  await fleet.restore();
  await fleet.pass(70);
  expect(fleet.differences).toEqual({
    a: ['its link changes between metered and unmetered', 'maintenance windows change'],
    b: [expect.stringMatching(/is no longer pinned at b$/), expect.stringContaining('pinned')],
  });
  await change();
  expect(fleet.differences).toEqual({ a: [], b: [] });
  await shops.release('2');
  expect(fleet.differences).toMatchObject({ a: { length: 2 }, b: [] });
});

test('the review names the labels that a node would lose, also after its restart', async () => {
  const fleet = await RestoredFleet.boot(0);
  const { root, world } = fleet.scenario;
  const label = { type: 'labelNode', node: 'n1', labels: { till: 'yes' } } as const;
  fleet.backUp();
  await world.submit(root, label);
  await fleet.pass(5);
  fleet.scenario.cutOff('n1');
  world.nodes[0]?.cutPower();
  world.nodes[0]?.start();
  await fleet.restore();
  fleet.scenario.reconnect('n1');
  await fleet.pass();
  expect(fleet.differences).toEqual({ n1: ['its labels change'], n2: [], n3: [] });
  await world.submit(root, label);
  expect(fleet.differences).toEqual({ n1: [], n2: [], n3: [] });
});

test('a rollout that was restored between two waves can be paused and aborted', async () => {
  const waves = [{ name: 'test', sites: 'name=a', soak: '1h' }];
  const shops = await WaveFleet.start(['a', 'b'], { rollout: { waves } });
  const fleet = new RestoredFleet(shops, 'root');
  await shops.release('2');
  fleet.backUp();
  await fleet.restore();
  await fleet.accept();
  await shops.steer('pause');
  expect([shops.view.state, shops.running()]).toEqual(['paused', 'a:22 b:11']);
  await shops.steer('abort');
  expect([shops.running(), shops.sitesThatRan('2')]).toEqual(['a:11 b:11', ['a']]);
});

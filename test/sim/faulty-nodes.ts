/** Faults of nodes that stay connected (ADR 0039), and the tests of releases that meet them. */
import { expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { Scenario } from './scenario.ts';

export const SECOND = 1_000;
export const WEB = { runtime: 'container', image: 'web:1' };
export const DATA = { volumes: [{ name: 'data', path: '/data' }] };

export async function applyShop(
  s: Scenario,
  members: Readonly<Record<string, object>>,
): Promise<void> {
  expect(await s.world.submit(s.root, applicationRequest('shop', members))).toMatchObject({
    ok: true,
  });
}

/** Hangs the node's engine and crashes its containers. Returns a function that repairs it. */
export function breakEngine(
  { world }: Scenario,
  node: string,
  { crashes = true } = {},
): () => void {
  const { host } = world.node(node);
  let resume = () => {};
  host.engineHang = new Promise((resolve) => {
    resume = resolve;
  });
  if (crashes) for (const id of host.running()) host.crash(id);
  return () => {
    host.engineHang = null;
    resume();
  };
}

export function imagesOn({ world }: Scenario, node: string) {
  const { host } = world.node(node);
  const specs = host.running().map((id) => must(host.instances.get(id), id).assignment.spec);
  return specs.map((spec) => 'image' in spec && spec.image);
}

function crashImage({ world }: Scenario, node: string, image: string): void {
  const { host } = world.node(node);
  for (const { assignment, id } of host.instances.values())
    if ('image' in assignment.spec && assignment.spec.image === image) host.crash(id);
}

export const FAULTS = {
  'a hung engine': (s: Scenario, node: string) => breakEngine(s, node, { crashes: false }),
  'a stopped engine': ({ world }: Scenario, node: string) => {
    const { host } = world.node(node);
    host.isEngineDown = true;
    for (const id of host.running()) host.crash(id);
    return () => {
      host.isEngineDown = false;
    };
  },
  'a read-only disk': ({ world }: Scenario, node: string) => {
    const { host } = world.node(node);
    host.findings = { DiskUnwritable: 'the data directory is read-only' };
    host.init.startFailureRate = 1;
    return () => {
      host.findings = {};
      host.init.startFailureRate = 0;
    };
  },
  'a full disk': ({ world }: Scenario, node: string) => {
    const { host } = world.node(node);
    host.isDiskFull = true;
    host.init.startFailureRate = 1;
    return () => {
      host.isDiskFull = false;
      host.init.startFailureRate = 0;
    };
  },
};

export const UNRESERVED = { resources: { cpu: 0, memory: 0 } };

interface ReleaseLayout {
  readonly members: readonly object[];
  readonly replicas: string;
}

export function testReleaseToFaultyNodes({ members, replicas }: ReleaseLayout): void {
  const isPerNode = replicas === 'per-node';
  const at = (image: string) => members.map(() => image);

  async function start(update: object = {}) {
    const [clusters, nodes] = isPerNode ? [0, 3] : [3, 1];
    const s = await Scenario.boot({ clusters }, nodes, 'container');
    const release = async (image: string) => {
      const common = { ...WEB, replicas, image, update: { deadline: '60s', ...update } };
      const [db, web] = members.map((own) => ({ ...common, ...own }));
      if (db && web) await applyShop(s, { db, web });
      else await s.apply('web', must(db, 'a spec'));
    };
    await release('web:1');
    await s.world.run(150 * SECOND);
    const names = s.world.nodes.map(({ name }) => name);
    return { names, release, s, images: () => names.map((name) => imagesOn(s, name)) };
  }

  it.each([
    ['a hung engine', 70, true],
    ['a hung engine', 0, false],
    ['a stopped engine', 0, false],
    ['a read-only disk', 0, true],
    ['a full disk', 70, true],
  ] as const)(
    'conditions/fault-is-no-failure: skips %s of %i s, and follows later',
    async (fault, ageSeconds, keepsServing) => {
      const { images, names, release, s } = await start();
      const repair = FAULTS[fault](s, must(names[0], 'a node'));
      await s.world.run(ageSeconds * SECOND);
      await release('web:2');
      await s.world.run(130 * SECOND);
      expect(images().slice(1)).toEqual([at('web:2'), at('web:2')]);
      if (keepsServing && ageSeconds > 0) expect(images()[0]).toEqual(at('web:1'));
      repair();
      await s.world.run(100 * SECOND);
      expect(images()).toEqual(names.map(() => at('web:2')));
    },
  );

  it('conditions/fault-is-no-failure: judges a site anew while the trial is open', async () => {
    const { images, names, release, s } = await start({ provenAfter: '30s', deadline: '40s' });
    const repair = FAULTS['a stopped engine'](s, must(names[0], 'a node'));
    await release('web:2');
    await s.world.run(45 * SECOND);
    repair();
    await s.world.run(200 * SECOND);
    expect(images()).toEqual(names.map(() => at('web:2')));
  });

  it('conditions/stop-harmful-versions: a version that fills the disk stays at one place', async () => {
    const { images, names, release, s } = await start({ provenAfter: '100s', deadline: '5m' });
    const reached = new Set<string>();
    await release('web:2');
    for (let seconds = 0; seconds < 240; seconds++) {
      await s.world.run(SECOND);
      for (const name of names.filter((one) => imagesOn(s, one).includes('web:2'))) {
        const { host } = s.world.node(name);
        reached.add(name);
        host.isDiskFull = true;
        if (seconds > 70) crashImage(s, name, 'web:2');
      }
    }
    expect(reached.size).toBe(1);
    expect(images()).toEqual(names.map(() => at('web:1')));
  });

  it('conditions/stop-harmful-versions: a version that kills the engine stays at two', async () => {
    const { images, names, release, s } = await start();
    const repairs = new Map<string, () => void>();
    await release('web:2');
    for (let seconds = 0; seconds < 120; seconds++) {
      await s.world.run(SECOND);
      for (const name of names.filter((one) => imagesOn(s, one).includes('web:2')))
        repairs.set(name, FAULTS['a stopped engine'](s, name));
    }
    expect(repairs.size).toBe(2);
    for (const repair of repairs.values()) repair();
    await s.world.run(60 * SECOND);
    expect(images()).toEqual(names.map(() => at('web:1')));
  });
}

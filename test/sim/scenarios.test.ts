/** Scenarios of a deployment with faults, in virtual time. */
import { expect, it } from 'vitest';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;

it('deploys through three levels, and the root shows where each instance runs', async () => {
  const s = await Scenario.boot();
  await s.apply('web', { replicas: 4, ports: [{ name: 'http' }], placement: { policy: 'spread' } });
  await s.settled();
  expect(s.places('web')).toHaveLength(4);
  expect(s.views('web').map(({ state }) => state)).toEqual([
    'RUNNING',
    'RUNNING',
    'RUNNING',
    'RUNNING',
  ]);
  expect(
    s
      .views('web')
      .map(({ node }) => node)
      .sort(),
  ).toEqual(s.places('web'));
});

it('replaces the instances of a lost node', async () => {
  const s = await Scenario.boot();
  await s.apply('web', { replicas: 3 });
  await s.settled();
  const [lost = ''] = s.places('web');
  s.world.remove(s.world.node(lost));
  await s.world.until(() => s.places('web').length === 3, 10 * SECOND, 'a replacement runs');
  expect(s.places('web')).not.toContain(lost);
});

it.each([0.2, 0.9])(
  'keeps a service beside the one that it uses, through an update, a drained node and a lost one (%f CPU each)',
  async (cpu) => {
    const s = await Scenario.boot();
    const db = { replicas: 1, resources: { cpu } };
    const isTogether = () =>
      s.places('db').length === 1 && s.places('shop').join() === s.places('db').join();
    await s.apply('shop', { ...db, uses: [{ service: 'db', near: 'node' }] });
    await s.apply('db', db);
    await s.settled();
    expect(s.places('shop')).toEqual(s.places('db'));
    await s.apply('db', { ...db, env: { LEVEL: '2' } });
    await s.settled();
    expect(s.places('shop')).toEqual(s.places('db'));
    const [cluster = '', child = ''] = s.places('db')[0]?.split('/') ?? [];
    const drain = { type: 'drainChild', child, draining: true } as const;
    await s.world.submit(s.world.orchestrator(cluster), drain);
    await s.settled();
    expect(s.places('db')).not.toEqual([`${cluster}/${child}`]);
    expect(s.places('shop')).toEqual(s.places('db'));
    const [lost = ''] = s.places('db');
    s.world.remove(s.world.node(lost));
    await s.world.until(isTogether, MINUTE, 'both run on another node');
  },
);

it('moves nothing when a node returns in time', async () => {
  const s = await Scenario.boot({ keepAliveMs: 2 * SECOND });
  await s.apply('web', { replicas: 3, disconnect: { lostAfter: '30s' } });
  await s.settled();
  const before = s.ids('web');
  const [away = ''] = s.places('web');
  s.cutOff(away);
  await s.world.run(15 * SECOND);
  s.reconnect(away);
  await s.settled();
  expect(s.ids('web')).toEqual(before);
  expect(s.starts()).toBe(3);
});

it('stops the extra copy when a node returns late', async () => {
  const s = await Scenario.boot({ keepAliveMs: 2 * SECOND });
  await s.apply('web', { replicas: 3, placement: { policy: 'spread' } });
  await s.settled();
  const [away = ''] = s.places('web');
  s.cutOff(away);
  await s.world.until(
    () => s.places('web').length === 4,
    20 * SECOND,
    'a replacement runs beside the unreachable instance',
  );
  await s.world.run(MINUTE);
  s.reconnect(away);
  await s.settled();
  expect(s.places('web')).toHaveLength(3);
  expect(s.starts()).toBe(4);
});

it('lets a cluster that is cut off replace instances and answer requests, and restarts nothing when it returns', async () => {
  const s = await Scenario.boot({ keepAliveMs: 2 * SECOND });
  await s.apply('web', { replicas: 2, placement: { cluster: 'c1' } });
  await s.settled();
  s.cutOff('c1');
  await s.world.run(10 * SECOND);
  const [lost = ''] = s.places('web');
  s.world.remove(s.world.node(lost));
  await s.world.until(
    () => s.places('web').length === 2,
    10 * SECOND,
    'the cluster replaces the instance',
  );
  await s.apply('local', { replicas: 1 }, s.world.orchestrator('c1'));
  await s.world.until(
    () => s.places('local').length === 1,
    10 * SECOND,
    'the cluster answers requests',
  );
  const starts = s.starts();
  s.reconnect('c1');
  const shown = () =>
    s
      .views('web')
      .map(({ node, state }) => `${node} ${state}`)
      .sort();
  const running = () => s.places('web').map((place) => `${place} RUNNING`);
  await s.world.until(
    () => shown().join() === running().join(),
    MINUTE,
    'the root shows where the instances run',
  );
  expect(s.starts()).toBe(starts);
});

it('restarts nothing when the root is killed and returns after ten minutes', async () => {
  const s = await Scenario.boot();
  await s.apply('web', { replicas: 4 });
  await s.settled();
  s.root.kill();
  await s.world.run(10 * MINUTE);
  s.root.start();
  await s.settled();
  expect(s.starts()).toBe(4);
});

it('recovers when any orchestrator is killed at any time of a deployment', async () => {
  for (const victim of ['root', 'c1']) {
    for (let afterMs = 0; afterMs <= 120; afterMs += 6) {
      const s = await Scenario.boot({ clusters: 1 });
      const { driver } = s.root;
      driver?.submit({ type: 'scaleService', name: 'none', replicas: 1 }).catch(() => undefined);
      await s.apply('web', { replicas: 3 });
      await s.world.run(afterMs);
      s.world.orchestrator(victim).kill();
      await s.world.run(300);
      s.world.orchestrator(victim).start();
      await s.settled();
      expect(s.places('web')).toHaveLength(3);
      expect(s.starts()).toBe(3);
    }
  }
});

it('starts the instances of a node again after a reboot without any orchestrator', async () => {
  const s = await Scenario.boot({ clusters: 0 });
  await s.apply('web', { replicas: 3 });
  await s.settled();
  const before = s.ids('web');
  s.root.cutPower();
  for (const node of s.world.nodes) node.cutPower();
  expect(s.ids('web')).toEqual([]);
  for (const node of s.world.nodes) node.start();
  await s.world.until(() => s.ids('web').length === 3, 10 * SECOND, 'the instances run again');
  expect(s.ids('web')).toEqual(before);
});

it.each([
  ['a cluster', { cluster: 'c2' }, /^c2\//],
  ['a node of its own cluster', { node: 'n3' }, /^c1\/n3$/],
  ['a node of another cluster', { cluster: 'c2', node: 'n3' }, /^c2\/n3$/],
] as const)(
  'migrates to %s: the new instance is running before the old one stops',
  async (_, target, place) => {
    const s = await Scenario.boot();
    await s.world.submit(s.root, { type: 'cordonChild', child: 'c2', cordoned: true });
    await s.apply('web', { replicas: 1, placement: { policy: 'first-fit' } });
    await s.settled();
    await s.world.submit(s.root, { type: 'cordonChild', child: 'c2', cordoned: false });
    let fewest = 1;
    await s.world.submit(s.root, { type: 'migrateInstance', instance: 'web-1', ...target });
    await s.world.until(
      () => {
        fewest = Math.min(fewest, s.places('web').length);
        return s.places('web').length === 1 && place.test(s.places('web')[0] ?? '');
      },
      MINUTE,
      'it has moved',
    );
    await s.settled();
    expect(fewest).toBe(1);
  },
);

it('places an instance elsewhere when the node that it was migrated to is lost', async () => {
  const s = await Scenario.boot();
  await s.apply('web', { replicas: 1 });
  await s.settled();
  await s.world.submit(s.root, {
    type: 'migrateInstance',
    instance: 'web-1',
    cluster: 'c2',
    node: 'n3',
  });
  await s.settled();
  expect(s.places('web')).toEqual(['c2/n3']);
  s.world.remove(s.world.node('c2/n3'));
  await s.world.until(() => s.places('web').length === 1, MINUTE, 'it runs elsewhere');
});

it('updates start-first one instance after the other, and always has all replicas', async () => {
  const s = await Scenario.boot();
  await s.apply('web', { replicas: 3 });
  await s.settled();
  await s.apply('web', { replicas: 3, command: ['serve', 'anew'] });
  let fewest = 3;
  let most = 0;
  await s.world.until(
    () => {
      fewest = Math.min(fewest, s.places('web').length);
      const copies = s.world.orchestrators.flatMap(
        ({ driver }) => driver?.core.state.instancesOf('parent:web') ?? [],
      );
      most = Math.max(most, copies.filter(({ leaving }) => leaving === null).length);
      return copies.length === 3 && copies.every(({ generation }) => generation === 2);
    },
    2 * MINUTE,
    'all are of the new generation',
  );
  expect([fewest, most]).toEqual([3, 4]);
});

it('updates an instance with a fixed host port stop-first, on the same node', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 1);
  const spec = {
    replicas: 1,
    ports: [{ name: 'http', hostPort: 8080 }],
    update: { order: 'stop-first' },
  };
  await s.apply('web', spec);
  await s.settled();
  await s.apply('web', { ...spec, command: ['serve', 'anew'] });
  await s.settled();
  expect(s.views('web').map(({ generation, state }) => [generation, state])).toEqual([
    [2, 'RUNNING'],
  ]);
});

it('drains a node and a cluster', async () => {
  const s = await Scenario.boot();
  await s.apply('web', { replicas: 4, placement: { policy: 'spread' } });
  await s.settled();
  await s.world.submit(s.root, { type: 'drainChild', child: 'c1', draining: true });
  await s.settled();
  expect(s.places('web').every((place) => place.startsWith('c2/'))).toBe(true);
  const [busy = ''] = s.places('web');
  await s.world.submit(s.world.orchestrator('c2'), {
    type: 'drainChild',
    child: busy.slice(3),
    draining: true,
  });
  await s.settled();
  expect(s.places('web')).toHaveLength(4);
  expect(s.places('web')).not.toContain(busy);
});

it('removes successors that wait when a drain is cancelled', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 1);
  await s.apply('web', { replicas: 1 });
  await s.settled();
  await s.world.submit(s.root, { type: 'drainChild', child: 'n1', draining: true });
  await s.world.run(5 * SECOND);
  expect(s.views('web').map(({ state }) => state)).toEqual(['MIGRATING', 'REQUESTED']);
  await s.world.submit(s.root, { type: 'cordonChild', child: 'n1', cordoned: false });
  await s.settled();
  expect(s.views('web').map(({ state }) => state)).toEqual(['RUNNING']);
  expect(s.starts()).toBe(1);
});

it('scales down by removing instances that do not run first', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 1);
  await s.apply('web', { replicas: 3, resources: { cpu: 0.9 } });
  await s.settled();
  const running = s.ids('web');
  expect(running).toHaveLength(2);
  await s.world.submit(s.root, { type: 'scaleService', name: 'web', replicas: 2 });
  await s.settled();
  expect(s.ids('web')).toEqual(running);
});

it('tries the next child after a refusal', async () => {
  const s = await Scenario.boot({}, 1);
  // The summary of a cluster lacks ports, so the second instance may be offered to the full cluster
  // first.
  const spec = {
    replicas: 1,
    ports: [{ name: 'http', hostPort: 8080 }],
    placement: { policy: 'first-fit' },
  };
  await s.apply('one', spec);
  await s.settled();
  await s.apply('two', spec);
  await s.settled();
  expect([...s.places('one'), ...s.places('two')].sort()).toEqual(['c1/n1', 'c2/n1']);
});

it('accepts an instance that was taken back and assigned again while its cluster was disconnected', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 1);
  const spec = { replicas: 1, ports: [{ name: 'http', hostPort: 8080 }] };
  await s.apply('one', spec);
  await s.settled();
  await s.apply('two', spec);
  const assignedTo = () => s.root.driver?.core.state.instances.get('two-2')?.child;
  const cluster = s.world.orchestrator('c1');
  await s.world.until(
    () => cluster.driver?.core.state.serviceOfAssignment('two-2') !== undefined,
    MINUTE,
    'c1 gets the instance',
  );
  s.world.network.block('root', 'c1', ['down']);
  await s.world.until(() => assignedTo() === null, MINUTE, 'the root receives the refusal');
  await s.world.until(
    () => assignedTo() === 'c1',
    MINUTE,
    'it is assigned again, and c1 has received neither change',
  );
  s.world.network.break('root', 'c1');
  await s.world.submit(s.root, { type: 'deleteService', name: 'one' });
  await s.world.run(SECOND);
  s.reconnect('c1');
  await s.settled();
  expect(s.places('two')).toEqual(['c1/n1']);
});

it('shows why an instance waits, and places it when a node has room', async () => {
  const s = await Scenario.boot({}, 1);
  await s.apply('big', { replicas: 3, resources: { cpu: 1.5 } });
  await s.settled();
  const waiting = s.views('big').find(({ state }) => state === 'REQUESTED');
  expect(waiting?.refusals.map(({ child }) => child).sort()).toEqual(['c1', 'c2']);
  expect(waiting?.reason).toBe('2 sites have insufficient free resources');
  const node = s.world.addNode(s.world.orchestrator('c1'), 'n2', {
    total: { cpuMilli: 2_000, memoryBytes: 2 ** 31, diskBytes: 2 ** 33 },
    runtimes: ['process'],
  });
  await s.world.join(node);
  node.start();
  await s.settled();
  expect(s.places('big')).toHaveLength(3);
});

it('stops an instance with `stopOnNodeAfter` while there is no orchestrator, and starts it again afterwards', async () => {
  const s = await Scenario.boot({ clusters: 0, keepAliveMs: 2 * SECOND }, 1);
  await s.apply('web', { replicas: 1, disconnect: { stopOnNodeAfter: '20s', replace: false } });
  await s.apply('db', { replicas: 1 });
  await s.settled();
  s.root.cutPower();
  await s.world.run(15 * SECOND);
  expect(s.places('web')).toEqual(['n1']);
  await s.world.run(30 * SECOND);
  expect(s.places('web')).toEqual([]);
  expect(s.places('db')).toEqual(['n1']);
  s.root.start();
  await s.settled();
  expect(s.places('web')).toEqual(['n1']);
});

it('replaces the instances of a removed node', async () => {
  const s = await Scenario.boot({ clusters: 0 });
  await s.apply('web', { replicas: 3, placement: { policy: 'spread' } });
  await s.settled();
  await s.world.submit(s.root, { type: 'removeChild', child: 'n1' });
  s.world.remove(s.world.node('n1'));
  await s.settled();
  expect(s.places('web')).toHaveLength(3);
});

it('writes nothing and sends only heartbeats in an idle hour', async () => {
  const s = await Scenario.boot();
  await s.apply('web', { replicas: 4 });
  await s.settled();
  await s.world.run(16 * MINUTE); // until the root has raised the alert about its missing backup
  const writes = () => s.world.machines().reduce((sum, machine) => sum + machine.disk.syncs, 0);
  const before = { writes: writes(), others: s.world.network.carried.others, starts: s.starts() };
  await s.world.run(60 * MINUTE);
  expect({ writes: writes(), others: s.world.network.carried.others, starts: s.starts() }).toEqual(
    before,
  );
});

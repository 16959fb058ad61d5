/** An orchestrator whose log is in a real etcd. test/long has outages of both. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Etcd, logFlagsOf } from '../../rig/etcd.ts';
import { type Group, startGroup } from '../../rig/group.ts';

let etcd: Etcd;
let group: Group;
beforeAll(async () => {
  etcd = await Etcd.start({ tls: true, auth: true });
  group = await startGroup({ flags: (name) => (name === 'root' ? logFlagsOf(etcd) : []) });
});
afterAll(async () => {
  await group?.close();
  await etcd?.stop();
});

test('a killed orchestrator finds its services in etcd, and restarts no instance', async () => {
  const { id } = await group.run('lasting', { placement: { node: 'root' } });
  await group.site.root.kill();
  await group.site.root.start();
  const running = await group.site.running('root', 'lasting', 1);
  expect(running).toMatchObject([{ id, restarts: 0 }]);
});

/** A thousand nodes join at once, over real TLS and from one address, as from behind one NAT. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { MqttUplink } from '../../../src/adapters/mqtt/uplink.ts';
import { FairQueue } from '../../../src/async/fair-queue.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { connectIdleNode, joinIdleNode } from '../../rig/idle-nodes.ts';

const NODES = 1_000;
/** All nodes share this process, which cannot do all handshakes in the time of one uplink. */
const PARALLEL_UPLINKS = 20;
/** The limit of a hang, on a busy machine. */
const TEST_MS = 600_000;

let site: Deployment;
const uplinks: MqttUplink[] = [];

beforeAll(async () => {
  site = await startDeployment({ nodes: 1 });
});
afterAll(async () => {
  await Promise.all(uplinks.map((uplink) => uplink.close()));
  await site?.close();
});

test(
  'each gets a certificate that works, and a service that was there runs on',
  async () => {
    await site.apply('root', 'web', { disconnect: { lostAfter: '1h' } });
    await site.running('root', 'web', 1);
    const processes = await site.until(
      'its process runs',
      () => site.instanceProcesses().length === 1 && site.instanceProcesses(),
      10_000,
    );
    const { token } = await site.api('root').createToken({ role: 'worker', uses: NODES });
    const url = `https://127.0.0.1:${site.root.port}`;
    const names = Array.from({ length: NODES }, (_, at) => `n${at}`);
    const joined = await Promise.all(
      names.map(async (name) => ({ name, identity: await joinIdleNode(name, token, url) })),
    );
    await expect(joinIdleNode('one-more', token, url)).rejects.toMatchObject({
      code: 'token_used_up',
    });
    const queue = new FairQueue({ limit: PARALLEL_UPLINKS });
    await Promise.all(
      joined.map(({ name, identity }) =>
        queue.run(async () => uplinks.push(await connectIdleNode(name, url, identity))),
      ),
    );
    expect((await site.api('root').status()).nodes.known).toBe(NODES + 1);
    expect(site.instanceProcesses()).toEqual(processes);
  },
  TEST_MS,
);

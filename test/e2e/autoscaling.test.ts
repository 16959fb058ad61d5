/** A real program under real load, at a one-box site that is cut off from the root (ADR 0035). */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

/** Computes for as long as any client that has sent a byte is connected. */
const PROGRAM = `
let busy = 0;
const work = () => {
  for (const end = Date.now() + 10; Date.now() < end; );
  if (busy > 0) setTimeout(work, 10);
};
require('net').createServer((socket) => {
  socket.on('error', () => {}).once('data', () => {
    socket.on('close', () => busy--);
    if (busy++ === 0) work();
  });
}).listen(process.env.PORT);
`;

let site: Deployment;
const clients: Socket[] = [];
beforeAll(async () => {
  site = await startDeployment({ clusters: { shop: 1 }, wires: true });
});
afterAll(() => {
  for (const client of clients) client.destroy();
  return site?.close();
});

function untilReady(count: number) {
  const find = async () => {
    const ready = (await site.api('shop').instances()).filter((one) => one.ready);
    return ready.length === count && ready;
  };
  return site.until(`${count} instances are ready`, find, 30_000);
}

test('connections and CPU each add an instance, and both go when the load ends', async () => {
  await site.apply('root', 'web', {
    command: [process.execPath, '--eval', PROGRAM],
    replicas: 'per-site',
    ports: [{}],
    resources: { cpu: 0.01 },
    autoscale: { max: 3, cpu: '100%', connections: 5, upAfter: '1s', downAfter: '2s' },
  });
  const [first] = await untilReady(1);
  const { address, port } = must(first?.endpoints[0], 'an endpoint');
  site.wire('shop').refuse();

  for (let n = 0; n < 8; n += 1) clients.push(connect(port, address));
  await Promise.all(clients.map((client) => once(client, 'connect')));
  await untilReady(2);
  clients[0]?.write('work');
  await untilReady(3);
  const { stdout } = await site.cli('--context', 'shop', 'describe', 'service', 'web');
  expect(stdout).toContain('scaled from 1 to 2: 8 connections, target 5');
  expect(stdout).toMatch(/\(here\) +3 +\S+ +\S+ ago, 2 to 3: CPU at \d+%, target 100%/);

  for (const client of clients) client.destroy();
  site.wire('shop').heal();
  expect(await untilReady(1)).toMatchObject([{ id: first?.id, restarts: 0 }]);
  const isKnown = async () =>
    (await site.api('root').service('web')).scaling?.[0]?.lastChange?.to === 1;
  await site.until('the root knows the last change', isKnown, 30_000);
});

import { expect, test } from 'vitest';
import type { UserConnections } from '../../../ports/latency-probe.ts';
import { MemoryLatencyProbe } from '../../../sim/memory/latency-probe.ts';
import { ProxiedProbe } from './proxied-probe.ts';

const HERE = 1;
const INSTANCE = 2;
const GATEWAY = '172.17.0.1';
const FOUND = {
  pid: INSTANCE,
  ports: [80],
  proxy: { pid: HERE, ports: [8080], address: GATEWAY },
};
const NONE: UserConnections = { connected: [], roundTrips: [] };

function connected(latencies: Readonly<Record<string, number>>): UserConnections {
  const roundTrips = Object.entries(latencies).map(([address, latencyMs]) => ({
    address,
    latencyMs,
  }));
  return { connected: Object.keys(latencies), roundTrips };
}

test.each([
  ['by NAT', connected({ '10.0.0.1': 30 }), NONE, { '10.0.0.1': 30 }],
  [
    'through the proxy',
    connected({ [GATEWAY]: 0.1 }),
    connected({ '10.0.0.1': 30 }),
    { '10.0.0.1': 30 },
  ],
  [
    'in both ways',
    connected({ '10.0.0.1': 30, [GATEWAY]: 0.1 }),
    connected({ '127.0.0.1': 0.2 }),
    { '10.0.0.1': 30, '127.0.0.1': 0.2 },
  ],
  ['from this machine by NAT', connected({ [GATEWAY]: 0.1 }), NONE, { [GATEWAY]: 0.1 }],
])('finds users that arrive %s', async (_, direct, forwarded, expected) => {
  const probe = new ProxiedProbe(
    new MemoryLatencyProbe(({ pid }) => (pid === INSTANCE ? direct : forwarded)),
  );
  await probe.watch('web-1', FOUND);
  expect(await probe.read('web-1')).toEqual(connected(expected));
  await probe.unwatch('web-1');
  expect(await probe.read('web-1')).toEqual(NONE);
});

/** Other tests and the benchmarks depend on the delays and cuts of this network. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { dial } from '../../src/io/dial.ts';
import { Deployment } from './deployment.ts';
import { Network, type NetworkHost } from './network.ts';
import { until } from './until.ts';

const PINGS = 5;
/** Of the switch and both hosts. */
const OVERHEAD_MS = 1;
let network: Network;
let munich: NetworkHost;
let potsdam: NetworkHost;
beforeAll(async () => {
  network = await Network.open();
  munich = await network.add('munich');
  potsdam = await network.add('potsdam');
});
afterAll(() => network?.close());

/** The shortest round trip, because a busy machine adds to some; null: no answer. */
function ping(from: NetworkHost, to: NetworkHost): Promise<number | null> {
  const [program = '', ...words] = [...from.command, 'busybox', 'ping'];
  const options = ['-c', String(PINGS), '-i', '0.05', '-W', '1', to.address];
  return new Promise((resolve) =>
    execFile(program, [...words, ...options], (_error, output) => {
      const [, shortest] = / = ([\d.]+)\//.exec(output) ?? [];
      resolve(shortest === undefined ? null : Number(shortest));
    }),
  );
}

test.each([1, 5, 20, 100])('a round trip of %i ms takes as long', async (roundTripMs) => {
  await network.setDelay('munich', 'potsdam', roundTripMs / 2);
  const measuredMs = await until(
    `ping takes at most ${roundTripMs + OVERHEAD_MS} ms`,
    async () => {
      const shortestMs = await ping(munich, potsdam);
      return shortestMs !== null && shortestMs <= roundTripMs + OVERHEAD_MS ? shortestMs : null;
    },
    10_000,
  );
  expect(measuredMs).toBeGreaterThanOrEqual(roundTripMs);
});

test('a cut link loses all packets until it is healed, and keeps its delay', async () => {
  await network.setDelay('munich', 'potsdam', 5);
  await network.cut(['potsdam']);
  expect(await ping(munich, potsdam)).toBeNull();
  await network.heal();
  expect(await ping(munich, potsdam)).toBeGreaterThanOrEqual(10);
  await network.cutOneWay('potsdam', 'munich');
  expect(await ping(munich, potsdam)).toBeNull();
  await network.heal();
  expect(await ping(munich, potsdam)).toBeGreaterThanOrEqual(10);
});

test('the process of a test cannot dial a host directly', async () => {
  for (const host of [munich.address, '192.168.1.253']) {
    // With this source address, the kernel sends nothing even if the guard is broken.
    const to = { host, port: 7443, localAddress: '127.0.0.1' };
    await expect(once(dial(to), 'connect')).rejects.toThrow('is in a test network');
    await expect(once(dial(to, {}), 'connect')).rejects.toThrow('is in a test network');
  }
});

test("a deployment's commands can dial a host only from inside the network", async () => {
  const { env } = new Deployment(tmpdir(), { network });
  const node = [process.execPath, '--eval', `tls.connect(7443, '${munich.address}')`];
  const dialFrom = (...place: string[]) => promisify(execFile)('env', [...place, ...node], { env });
  // An empty namespace stands for the machine's network, so a broken guard sends nothing.
  await expect(dialFrom('unshare', '--net')).rejects.toThrow('is in a test network');
  await expect(dialFrom(...munich.command)).rejects.toThrow('ECONNREFUSED');
});

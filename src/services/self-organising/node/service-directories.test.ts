/** A replica that leads, with the real core of an orchestrator. */
import { beforeEach, expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { ServiceDirectories } from './service-directories.ts';

const USER = { address: '203.0.113.7', position: { latitude: 48.14, longitude: 11.58 } };
const ENDPOINT = { name: 'http', address: '198.51.100.1', port: 8080 };

let site: TestOrchestrator;
let clock: VirtualClock;
let starts: number;
let directories: ServiceDirectories;

beforeEach(() => {
  site = new TestOrchestrator();
  site.node('n1');
  clock = new VirtualClock(site.nowMs);
  starts = 0;
  const api = {
    collectReports: () => Promise.resolve(),
    ensureLeader: () => Promise.resolve(),
    wakeService: (name: string, near: typeof USER.position | null) => {
      starts += 1;
      site.request({ type: 'wakeService', name, near });
      return Promise.resolve();
    },
  };
  const identity = { replica: { caPem: '', certificatePem: '', keyPem: '' } };
  const group = { leader: null, replicaNamed: () => null, dialUrl: () => '' };
  directories = new ServiceDirectories(
    { clock, core: site.core, group, identity, api },
    'standing',
  );
});

const run = (ready: boolean) =>
  site.report(
    'n1',
    site.on('n1').map((id) => ({
      ...reportOf(id, 'RUNNING'),
      endpoints: [ENDPOINT],
      ...(!ready && { ready }),
    })),
  );

/** Time passes while the promise is open. */
async function passing<T>(promise: Promise<T>): Promise<T> {
  let isOpen = true;
  const ended = promise.finally(() => {
    isOpen = false;
  });
  while (isOpen) {
    await new Promise((resolve) => setImmediate(resolve));
    clock.runNext();
  }
  return ended;
}

const addresses = async () =>
  (await passing(directories.directoryFor('web', USER))).destinations.map(({ address }) => address);

test('a directory is read again after a second', async () => {
  site.request(web({ ports: [{}], replicas: 1 }));
  expect([directories.isKnown('web'), directories.isKnown('db')]).toEqual([true, false]);
  expect(await addresses()).toEqual([]);
  run(true);
  expect(await addresses()).toEqual([]);
  clock.advance(1_000);
  expect(await addresses()).toEqual([ENDPOINT.address]);
  expect(starts).toBe(0);
});

test('many questions start one instance, and wait for it', async () => {
  const selfOrganising = { min: 0, max: 2 };
  site.request(web({ ports: [{ hostPort: 8080 }], replicas: 0, selfOrganising }));
  const questions = Promise.all([addresses(), addresses(), addresses()]);
  clock.startTimer(2_000, () => run(true));
  expect(await questions).toEqual(Array.from({ length: 3 }, () => [ENDPOINT.address]));
  expect(starts).toBe(1);
});

test('after four seconds the answer is that there is none', async () => {
  const selfOrganising = { min: 0, max: 2 };
  site.request(web({ ports: [{ hostPort: 8080 }], replicas: 0, selfOrganising }));
  const startedMs = clock.elapsedMs();
  expect(await addresses()).toEqual([]);
  expect(clock.elapsedMs() - startedMs).toBe(4_000);
});

test('too many questions for a service that starts are answered at once', async () => {
  const selfOrganising = { min: 0, max: 2 };
  site.request(web({ ports: [{ hostPort: 8080 }], replicas: 0, selfOrganising }));
  const waiting = Array.from({ length: limits.dnsWaitingPerService }, () =>
    directories.directoryFor('web', USER),
  );
  await expect(directories.directoryFor('web', USER)).rejects.toThrow('service web');
  await new Promise((resolve) => setImmediate(resolve));
  // No time passes, so this answer waits for nothing.
  expect((await directories.directoryFor('web', USER)).destinations).toEqual([]);
  clock.startTimer(2_000, () => run(true));
  const found = await passing(Promise.all(waiting));
  expect(found.every(({ destinations }) => destinations.length === 1)).toBe(true);
  expect(await addresses()).toEqual([ENDPOINT.address]);
});

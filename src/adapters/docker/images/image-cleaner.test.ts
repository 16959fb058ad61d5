/**
 * Which images a node removes, and which it keeps (docker/remove-own-images), with a real engine
 * and a real registry.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { until } from '../../../../test/conformance/runtime-node.ts';
import { type DockerRig, startDockerRig } from '../../../../test/rig/docker.ts';
import { writeImage } from '../../../../test/rig/layers.ts';
import { type RegistryRig, startRegistryRig } from '../../../../test/rig/registry.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { MemoryDisk } from '../../../sim/memory/disk.ts';
import { MemoryStore } from '../../../sim/memory/store.ts';
import { systemClock } from '../../system-clock/clock.ts';
import { ContainerRuntime } from '../container-runtime.ts';
import { components, filesDirectory } from '../testing.ts';
import { deliveredNameOf } from './delivered-names.ts';
import { ImageCleaner } from './image-cleaner.ts';
import { PulledImages } from './pulled-images.ts';

const HOUR_MS = 3_600_000;
const OWN = 'built-here:1';
let rig: DockerRig;
let registry: RegistryRig;
let image: string;
let disk: MemoryDisk;
let clock: VirtualClock;
let runtime: ContainerRuntime;
let cleaner: ImageCleaner;

beforeAll(async () => {
  rig = await startDockerRig({ own: true });
  registry = await startRegistryRig();
  image = `${registry.repository}:1`;
  await rig.makeBusyboxImage(OWN);
});
afterAll(async () => {
  await registry?.stop();
  await rig?.stop();
});
beforeEach(async () => {
  disk = new MemoryDisk(systemClock);
  clock = new VirtualClock(1_000);
  await boot();
});
afterEach(async () => {
  await runtime.remove('a-1');
  await shutDown();
});

async function boot(): Promise<void> {
  const images = new PulledImages(new MemoryStore(disk));
  const { dockerHost } = rig;
  runtime = new ContainerRuntime(
    { ...components, images },
    { node: 'n1', directory: filesDirectory, dockerHost },
  );
  cleaner = new ImageCleaner({ clock, images, logger: silentLogger }, dockerHost);
  await runtime.open({ exited: () => undefined });
}

async function shutDown(): Promise<void> {
  cleaner.close();
  await runtime.close();
}

async function start(name: string): Promise<void> {
  const spec = serviceSpecSchema.parse({
    runtime: 'container',
    image: name,
    directPull: true,
    command: ['true'],
  });
  const assignment = { id: 'a-1', service: 'a', spec };
  await runtime.start({ assignment, hostPorts: {}, address: '127.0.0.1' });
}

/** The cleaner looks once an hour, and sets its timer again when it has finished. */
async function pass(hours: number): Promise<void> {
  for (let passed = 0; passed < hours; passed += 1) {
    clock.advance(HOUR_MS);
    await until('the cleaner has looked', () => clock.nextAtMs() !== null);
  }
}

const has = async (name: string) => (await rig.docker('images', '-q', name)) !== '';

test('an image that was pulled goes some time after its last container (docker/remove-own-images)', async () => {
  cleaner.keepFor(3 * HOUR_MS);
  await start(image);
  await pass(5);
  expect(await has(image)).toBe(true); // its container has ended, but is still there
  await runtime.remove('a-1');
  await pass(3);
  await start(image); // a new use begins the time anew
  await runtime.remove('a-1');
  await pass(2);
  await shutDown();
  await boot();
  cleaner.keepFor(16 * HOUR_MS); // the two hours before the restart count
  await pass(14);
  expect(await has(image)).toBe(true);
  await pass(1);
  expect(await has(image)).toBe(false);
  await start(image); // pulls it again
});

test('a boot with a clock that is a year ahead removes no image at once', async () => {
  cleaner.keepFor(7 * 24 * HOUR_MS);
  await start(image);
  await runtime.remove('a-1');
  await pass(1);
  await shutDown();
  clock.advance(365 * 24 * HOUR_MS);
  await boot();
  cleaner.keepFor(7 * 24 * HOUR_MS);
  await pass(3);
  expect(await has(image)).toBe(true);
});

test('images stay that the user has built, also under the name of a pulled one (docker/remove-own-images)', async () => {
  cleaner.keepFor(HOUR_MS);
  await start(OWN);
  await runtime.remove('a-1');
  await rig.docker('rmi', '--force', image);
  await start(image);
  await runtime.remove('a-1');
  await rig.docker('tag', OWN, image);
  await pass(3);
  expect(await has(OWN)).toBe(true);
  expect(await has(image)).toBe(true);
});

test('a node that pulls nothing writes nothing', async () => {
  await start(OWN);
  await runtime.remove('a-1');
  cleaner.keepFor(HOUR_MS);
  await pass(3);
  expect(disk.syncs).toBe(0);
  cleaner.close();
  expect(clock.nextAtMs()).toBeNull();
});

test('without a policy, only delivered images are removed, unless they are staged', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-cleaner-'));
  const delivered = await writeImage(folder, [{ path: 'a' }]);
  const name = deliveredNameOf(delivered.config.sha256);
  const assignment = {
    id: 'a-1',
    service: 'a',
    spec: serviceSpecSchema.parse({ runtime: 'container', image, directPull: true }),
  };
  await rig.docker('rmi', '--force', image);
  await runtime.stage({ assignment });
  await runtime.stage({ assignment, image: delivered });
  await rm(folder, { recursive: true });
  cleaner.start();
  await pass(3);
  expect(await has(name)).toBe(true);
  await runtime.remove('a-1');
  await pass(3);
  expect(await rig.docker('images', '-aq', '--no-trunc')).not.toContain(delivered.config.sha256);
  expect(await has(image)).toBe(true);
});

test('a delivered image yields to a full disk at once, unless it is staged or kept', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-cleaner-'));
  const delivered = await writeImage(folder, [{ path: 'b' }]);
  const name = deliveredNameOf(delivered.config.sha256);
  const spec = serviceSpecSchema.parse({ runtime: 'container', image, directPull: true });
  await runtime.stage({ assignment: { id: 'a-1', service: 'a', spec }, image: delivered });
  await rm(folder, { recursive: true });
  await cleaner.removeExcept([]);
  await runtime.remove('a-1');
  await cleaner.removeExcept([delivered.config]);
  expect(await has(name)).toBe(true);
  await cleaner.removeExcept([]);
  expect(await has(name)).toBe(false);
});

test('the start of a staged instance does not pull its image again (runtime/stage-downloads)', async () => {
  const program = { image, directPull: true, imagePullPolicy: 'always', command: ['true'] };
  const spec = serviceSpecSchema.parse({ runtime: 'container', ...program });
  const assignment = { id: 'a-1', service: 'a', spec };
  const request = { assignment, hostPorts: {}, address: '127.0.0.1' };
  await runtime.stage({ assignment });
  await registry.push('pushed after staging');
  const staged = registry.layerRequests();
  await runtime.start(request);
  expect(registry.layerRequests()).toBe(staged);

  await runtime.remove('a-1');
  await runtime.start(request);
  expect(registry.layerRequests()).toBeGreaterThan(staged);
});

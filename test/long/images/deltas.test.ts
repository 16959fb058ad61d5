/** Artifacts and upgrades travel as deltas between real processes (ADR 0034). */
import { randomBytes } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';

const WAIT_MS = 180_000;

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { shop: 0 }, wires: true });
  await site.addNode('till', 'shop');
});
afterAll(() => site?.close());

async function tendril(...words: string[]): Promise<void> {
  const { exitCode, stderr, stdout } = await site.cli('--context', 'root', ...words);
  expect(exitCode, stdout + stderr).toBe(0);
}

/** The bytes on the busier of the two uplinks, including heartbeats and reports. */
async function trafficOf(action: () => Promise<unknown>): Promise<number> {
  const wires = ['shop', 'till'].map((name) => ({ name, before: site.wire(name).bytes }));
  await action();
  return Math.max(...wires.map(({ before, name }) => site.wire(name).bytes - before));
}

/** Runs a new version of the service with the file or folder `name` as its artifact. */
async function release(name: string, version: number): Promise<void> {
  const before = new Set((await site.api('shop').instances()).map(({ id }) => id));
  await tendril('artifact', 'put', name, join(site.directory, name));
  await site.apply('root', name, {
    artifacts: [{ name, path: name }],
    placement: { cluster: 'shop' },
  });
  const runs = async () =>
    (await site.api('shop').instances()).some(
      ({ id, state }) => !before.has(id) && state === 'RUNNING',
    );
  await site.until(`version ${version} runs`, runs, WAIT_MS);
}

test(
  'a folder costs only the changes to its files, even to renamed ones',
  async () => {
    const [folder, code] = [join(site.directory, 'app'), randomBytes(3_000_000)];
    await mkdir(folder);
    await writeFile(join(folder, 'app-1.9.bin'), code);
    await release('app', 1);
    await rm(join(folder, 'app-1.9.bin'));
    await writeFile(join(folder, 'app-1.10.bin'), [Buffer.from('new'), code]);
    expect(await trafficOf(() => release('app', 2))).toBeLessThan(100_000);
  },
  2 * WAIT_MS,
);

test(
  'a large file costs only what was inserted',
  async () => {
    const [file, data] = [join(site.directory, 'model'), randomBytes(40_000_000)];
    await writeFile(file, data);
    await release('model', 1);
    await writeFile(file, [data.subarray(0, 9e6), randomBytes(5e6), data.subarray(9e6)]);
    expect(await trafficOf(() => release('model', 2))).toBeLessThan(5_300_000);
  },
  2 * WAIT_MS,
);

test(
  'a compressed transfer resumes after either side is killed',
  async () => {
    await writeFile(join(site.directory, 'text'), randomBytes(1_000_000).toString('hex'));
    await tendril('artifact', 'put', 'text', join(site.directory, 'text'));
    const wire = site.wire('shop');
    const before = wire.bytes;
    wire.bytesPerSecond = 100_000;
    await site.apply('root', 'text', {
      artifacts: [{ name: 'text', path: 'text' }],
      placement: { cluster: 'shop' },
    });
    for (const [bytes, name] of [
      [500_000, 'shop'],
      [800_000, 'root'],
    ] as const) {
      await site.until('a part has arrived', () => wire.bytes - before > bytes, WAIT_MS);
      await site.node(name).kill();
      await site.node(name).start();
    }
    await site.running('root', 'text', 1, WAIT_MS);
    wire.bytesPerSecond = null;
    expect(wire.bytes - before).toBeLessThan(1_400_000);
  },
  2 * WAIT_MS,
);

test(
  'an upgrade is a delta against the previous one',
  async () => {
    const tarball = await buildPackage('npm', site.directory);
    const upgradeTo = async (version: string) => {
      const file = await changePackage(tarball, { version });
      return trafficOf(() => tendril('upgrade', '--file', file));
    };
    const first = await upgradeTo('8.0.0');
    const isBack = async () => (await site.api('root').clusters())[0]?.state === 'ready';
    await site.until('the shop has reconnected to the upgraded root', isBack, WAIT_MS);
    const second = await upgradeTo('8.0.1');
    expect(second).toBeLessThan(first / 4);
  },
  4 * WAIT_MS,
);

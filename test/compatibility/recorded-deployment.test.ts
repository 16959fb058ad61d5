/**
 * This program on the disks that release 0.1.0 has left after a power cut: a root, a one-box site
 * with a volume, and backups of both (ADR 0005). Each test continues where the previous one ends.
 */
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readRecorded } from '../formats/recorded.ts';
import type { Deployment } from '../rig/deployment.ts';
import { BUILD_LIMIT_MS, buildCommit, RELEASED_COMMIT } from '../rig/earlier-release.ts';
import { ensureBuilt } from '../rig/tendril-process.ts';
import {
  addOrchestrator,
  copyAtPowerCut,
  createDeployment,
  joinOrchestrator,
  pack,
  restoreRoot,
  run,
  unpack,
  WAIT_MS,
} from './recordings.ts';

const ROOT = { name: 'root', parent: null };
const ULM = { name: 'ulm', parent: 'root' };
const START = '19 EUR key-of-ulm tea=3\n';

const copyManifest = ({ directory }: Deployment) =>
  copyFile(join(import.meta.dirname, 'recorded-shop.yaml'), join(directory, 'shop.yaml'));

async function record(): Promise<Buffer> {
  const { program } = await buildCommit(RELEASED_COMMIT);
  const old = await createDeployment(() => ({ cliProgram: program }));
  try {
    await joinOrchestrator(old, ROOT, program, false);
    await joinOrchestrator(old, ULM, program, true);
    await copyManifest(old);
    await writeFile(join(old.directory, 'prices'), 'tea=3');
    await run(old, 'artifact put prices prices');
    await run(old, 'apply -f shop.yaml --wait');
    await run(old, 'volume snapshot till --on ulm');
    await run(old, 'backup setup --key recovery.key');
    // The backup has the state as a snapshot, and the data directories have it as log entries.
    await run(old, 'backup root.age');
    return pack(await copyAtPowerCut(old, ['root.age', 'recovery.key']));
  } finally {
    await old.abandon();
  }
}

let shop: Deployment;

beforeAll(async () => {
  await ensureBuilt();
  const archive = await readRecorded('deployment-0.1.0.tar.gz', record);
  shop = await createDeployment();
  unpack(archive, shop);
  await copyManifest(shop);
  for (const node of [ROOT, ULM]) await addOrchestrator(shop, node);
}, BUILD_LIMIT_MS);
afterAll(() => shop?.abandon());

const startsFile = () => join(shop.directory, 'ulm/volumes/till.1/data/starts');

/** The recorded volume has one line, and the till adds another each time it starts. */
function untilSecondStart(): Promise<unknown> {
  const read = () => readFile(startsFile(), 'utf8').catch(() => '');
  return shop.until(
    'the till has started again',
    async () => (await read()) === START + START,
    WAIT_MS,
  );
}

test('the site starts offline, with its volume, value, config, secret and artifact', async () => {
  await shop.node('ulm').start();
  await untilSecondStart();
});

test('the root reads its log, and the same manifest changes nothing', async () => {
  await shop.root.start();
  const applied = await run(shop, 'apply -f shop.yaml --wait');
  expect(applied.match(/unchanged/g), applied).toHaveLength(4);
  await run(shop, 'audit verify');
  await run(shop, 'decisions verify');
  expect(await readFile(startsFile(), 'utf8')).toBe(START + START);
});

test('the volume is restored from its copy at the root', async () => {
  const listed = await run(shop, 'volume snapshots till');
  const [id = ''] = /\b[0-9a-f]{8}\b/.exec(listed) ?? [];
  await run(shop, `volume forget till ${id} --local`);
  await writeFile(startsFile(), 'damaged');
  await run(shop, 'volume restore till --on ulm --yes');
  await untilSecondStart();
});

test('the root is restored from its backup', async () => {
  await restoreRoot(shop);
  expect((await run(shop, 'apply -f shop.yaml')).match(/unchanged/g)).toHaveLength(4);
});

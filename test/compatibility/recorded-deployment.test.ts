/**
 * This program on the disks that release 0.1.0 has left after a power cut: a root, a one-box site
 * with a volume, and backups of both (ADR 0120). Each test continues where the previous one ends.
 */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readRecorded } from '../formats/recorded.ts';
import { Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';
import { ensureBuilt, TendrilProcess } from '../rig/tendril-process.ts';

const MANIFEST = join(import.meta.dirname, 'recorded-shop.yaml');
const START = '19 EUR key-of-ulm tea=3\n';
const WAIT_MS = 60_000;

async function run(deployment: Deployment, ...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await deployment.cli('--context', 'root', ...words);
  expect(exitCode, `${words.join(' ')}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

async function record(): Promise<Buffer> {
  const old = await startDeployment();
  try {
    await old.addOrchestrator('ulm', 'root', true);
    await writeFile(join(old.directory, 'prices'), 'tea=3');
    await run(old, 'artifact', 'put', 'prices', 'prices');
    await run(old, 'apply', '-f', MANIFEST, '--wait');
    await run(old, 'volume', 'snapshot', 'till', '--on', 'ulm');
    await run(old, 'backup', 'setup', '--key', 'recovery.key');
    // The backup has the state as a snapshot, and the data directories have it as log entries.
    await run(old, 'backup', 'root.age');
    for (const one of old.processes.values()) await one.powerCut();
    // A real power cut also ends the boot to which the instance's process and cgroups belonged.
    const path = join(old.directory, 'ulm/process/till-1.1/instance.json');
    const instance = JSON.parse(await readFile(path, 'utf8'));
    await writeFile(path, JSON.stringify({ ...instance, bootId: randomUUID(), cgroups: [] }));
    const files = ['root', 'ulm', 'root.age', 'recovery.key'];
    return execFileSync('tar', ['-cz', '--exclude=reserve', '-C', old.directory, ...files]);
  } finally {
    await old.abandon();
  }
}

let shop: Deployment;

beforeAll(async () => {
  await ensureBuilt();
  const input = await readRecorded('deployment-0.1.0.tar.gz', record);
  const directory = await mkdtemp(join(tmpdir(), 'tendril-recorded-'));
  await chmod(directory, 0o755);
  execFileSync('tar', ['-xzp', '-C', directory], { input });
  const rootPort = await freePort();
  shop = new Deployment(directory, { port: () => rootPort });
  const port = await freePort();
  const ulm = new TendrilProcess({
    name: 'ulm',
    directory: join(directory, 'ulm'),
    port,
    link: null,
    firstFlags: ['--listen', `127.0.0.1:${port}`, '--parent', `https://127.0.0.1:${rootPort}`],
    flags: [],
    env: shop.env,
  });
  shop.processes.set('ulm', ulm);
}, 600_000);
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
  await shop.addOrchestrator('root', null, false);
  const applied = await run(shop, 'apply', '-f', MANIFEST, '--wait');
  expect(applied.match(/unchanged/g), applied).toHaveLength(4);
  await run(shop, 'audit', 'verify');
  await run(shop, 'decisions', 'verify');
  expect(await readFile(startsFile(), 'utf8')).toBe(START + START);
});

test('the volume is restored from its copy at the root', async () => {
  const listed = await run(shop, 'volume', 'snapshots', 'till');
  const [id = ''] = /\b[0-9a-f]{8}\b/.exec(listed) ?? [];
  await run(shop, 'volume', 'forget', 'till', id, '--local');
  await writeFile(startsFile(), 'damaged');
  await run(shop, 'volume', 'restore', 'till', '--on', 'ulm', '--yes');
  await untilSecondStart();
});

test('the root is restored from its backup', async () => {
  await shop.root.stop();
  await rm(shop.root.directory, { recursive: true });
  await run(shop, 'restore', 'root.age', '--key', 'recovery.key', '--data-dir', 'root');
  await shop.addOrchestrator('root', null, false);
  expect((await run(shop, 'apply', '-f', MANIFEST)).match(/unchanged/g)).toHaveLength(4);
});

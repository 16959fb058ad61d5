/** Whose snapshots can be restored where, and how long a node keeps them. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { ApiClient } from '../../../src/cli/api/api-client.ts';
import { must } from '../../../src/core/base/assert.ts';
import {
  snapshotListSchema,
  volumeJobSchema,
} from '../../../src/features/backups/core/node-calls.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Team } from '../../rig/two-teams.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

const WAIT_MS = 180_000;
const volumes = [{ name: 'data', path: 'data' }];
let edge: Deployment;

beforeAll(async () => {
  edge = await startDeployment({ clusters: { jena: 1 } });
  await edge.addOrchestrator('ulm', 'root', true);
});

afterAll(() => edge?.abandon());

const sh = (script: string) =>
  execFileSync('sh', ['-ec', script], { cwd: edge.directory, encoding: 'utf8' }).trim();

async function tendril(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  if (exitCode !== 0) throw new Error(stderr);
  return stdout + stderr;
}

async function listSnapshots(name: string) {
  const response = await edge.api('root').transport.json('GET', `/v1/volumes/${name}/snapshots`);
  return snapshotListSchema.parse(response).items;
}

async function takeSnapshot(name: string, on: string): Promise<string> {
  await tendril(`volume snapshot ${name} --on ${on}`);
  return must((await listSnapshots(name))[0], 'a snapshot').id;
}

/** Bypasses the checks of the command line. Resolves with the code of the job's error. */
async function runJob({ transport }: ApiClient, name: string, on: string, action: object) {
  const body = { id: randomBytes(16).toString('hex'), on, action };
  const path = `/v1/volumes/${name}/jobs`;
  let job = volumeJobSchema.parse(await transport.json('POST', path, { body }));
  while (job.state === 'running')
    job = volumeJobSchema.parse(await transport.json('GET', `${path}?id=${job.id}&on=${job.on}`));
  return job.error?.code;
}

test("a shop gets another shop's data only with --from", async () => {
  await edge.apply('root', 'till', { replicas: 'per-site', volumes });
  await edge.running('root', 'till', 2, WAIT_MS);
  sh('for box in ulm jena-1; do echo $box >$box/volumes/till.1/data/sales; done');
  const read = () => sh('cat jena-1/volumes/till.1/data/sales');
  const snapshot = await takeSnapshot('till', 'ulm');
  const restore = () => runJob(edge.api('root'), 'till', 'jena', { type: 'restore', snapshot });
  await expect(tendril(`volume restore till ${snapshot} --on jena --yes`)).rejects.toThrow(
    '--from',
  );
  expect(await restore()).toBe('not_found');
  const theft = { type: 'restore', snapshot, allowsOtherSite: true };
  expect(await runJob(edge.api('jena'), 'till', 'jena-1', theft)).toBe('not_found');
  expect(read()).toBe('jena-1');

  const output = await tendril('volume restore till --on jena --from ulm --yes');
  expect(read()).toBe('ulm');
  await tendril(`${/To undo this: tendril (.*)/.exec(output)?.[1]} --yes`);
  expect(await restore()).toBe('conflict');
  expect(read()).toBe('jena-1');
});

test("a team reaches its own snapshots, and no other team's", async () => {
  const [red, blue] = [await Team.create(edge, 'red'), await Team.create(edge, 'blue')];
  for (const team of [red, blue]) {
    const spec = { runtime: 'process', command: ['sleep', '1000000'], placement: { site: 'ulm' } };
    expect(await team.apply('Service', 'db', { ...spec, volumes })).toBe('created');
    await edge.running('root', `db.${team.namespace}`, 1, WAIT_MS);
    sh(`echo ${team.namespace} >ulm/volumes/db.${team.namespace}.1/data/sales`);
    const { exitCode, stderr } = await team.cli('volume', 'snapshot', 'db');
    expect(exitCode, stderr).toBe(0);
  }
  const { id: snapshot } = must((await listSnapshots('db.red'))[0], 'a snapshot');
  for (const type of ['restore', 'verify', 'forget'])
    expect(await runJob(blue.api, 'db.blue', 'ulm', { type, snapshot })).toBe('not_found');
  const fromOtherSite = { type: 'restore', snapshot, allowsOtherSite: true };
  expect(await runJob(edge.api('root'), 'db.blue', 'ulm', fromOtherSite)).toBe('not_found');
  await expect(runJob(red.api, 'db.red', 'ulm', fromOtherSite)).rejects.toThrow('host.mounts');
  for (const at of ['/v1', '/v1/clusters/ulm/api'])
    for (const name of ['db.red', 'db.red.1']) {
      const body = { id: snapshot.slice(32), action: { type: 'restore', snapshot } };
      for (const ask of [
        () => blue.api.transport.json('GET', `${at}/volumes/${name}/snapshots`),
        () => blue.api.transport.json('GET', `${at}/volumes/${name}%2Fdata/files?format=tar`),
        () => blue.api.transport.json('POST', `${at}/volumes/${name}/jobs`, { body }),
      ])
        await expect(ask()).rejects.toMatchObject({ code: 'forbidden' });
    }
  for (const words of ['key --on ulm', `forget db.red ${snapshot}`])
    expect((await blue.cli('volume', ...words.split(' '))).stderr).toContain('system.write');
  expect(await listSnapshots('db.red')).toMatchObject([{ locations: ['local', 'store'] }]);

  sh('echo changed | tee ulm/volumes/db.*.1/data/sales');
  const { exitCode, stderr } = await blue.cli('volume', 'restore', 'db', '--yes');
  expect(exitCode, stderr).toBe(0);
  expect(sh('cat ulm/volumes/db.*.1/data/sales')).toBe('blue\nchanged');
});

test('a node frees the space of expired and forgotten snapshots, whose copies stay', async () => {
  await edge.apply('root', 'photos', { placement: { site: 'ulm' }, volumes, backup: { keep: 2 } });
  await edge.running('root', 'photos', 1, WAIT_MS);
  const file = 'ulm/volumes/photos.1/data/photo';
  const taken: { sum: string; id: string }[] = [];
  while (taken.length < 3) {
    const sum = sh(`head -c 1M /dev/urandom | tee ${file} | cksum`);
    taken.push({ sum, id: await takeSnapshot('photos', 'ulm') });
  }
  const countPacks = () => sh('find ulm/backups/photos.1 -size +900k | wc -l');
  await edge.until('the oldest snapshot expires', () => countPacks() === '2', WAIT_MS);
  for (const { id } of taken.slice(1)) await tendril(`volume forget photos ${id} --local`);
  expect(countPacks()).toBe('0');
  for (const { id, sum } of taken) {
    await tendril(`volume restore photos ${id} --yes --discard-current`);
    expect(sh(`cksum <${file}`)).toBe(sum);
  }
});

test('a scheduled check repairs a copy, and reports a snapshot that is beyond repair', async () => {
  const backup = { verify: '* * * * *' };
  await edge.apply('root', 'books', { placement: { site: 'ulm' }, volumes, backup });
  await edge.running('root', 'books', 1, WAIT_MS);
  sh('head -c 1M /dev/urandom >ulm/volumes/books.1/data/ledger');
  await takeSnapshot('books', 'ulm');
  const findPacks = 'find ulm/backups/books.1 root/backup-store/ulm/books.1 -size +900k';
  const readStatus = async () =>
    (await edge.api('root').volumes()).find((one) => JSON.stringify(one).includes('books'))?.backup;
  const packs = sh(findPacks);
  sh(`rm $(${findPacks} | tail -n 1)`);
  const isRepaired = async () => (await readStatus())?.verifiedAtMs && sh(findPacks) === packs;
  await edge.until('the copy is repaired', isRepaired, WAIT_MS);
  sh(`${findPacks} -delete`);
  const problem = await edge.until(
    'a check fails',
    async () => (await readStatus())?.problem,
    WAIT_MS,
  );
  expect(problem).toContain('The snapshot is damaged');
});

test('another node of the site takes over the data of a dead one', async () => {
  await edge.apply('root', 'stock', { placement: { site: 'jena' }, volumes });
  await edge.running('root', 'stock', 1, WAIT_MS);
  sh('echo saved >jena-1/volumes/stock.1/data/items');
  const id = await takeSnapshot('stock', 'jena');
  await edge.addNode('jena-2', 'jena');
  const restore = () => tendril('volume restore stock --on jena/jena-2 --yes');
  await expect(restore()).rejects.toThrow('--on jena/jena-1');
  await edge.node('jena-1').powerCut();
  const output = await edge.until('the site notices the loss', restore, WAIT_MS);
  expect(output).toContain('does not run on jena-2');
  await tendril('--site jena node remove jena-1');
  const isRunning = async () =>
    (await edge.api('jena').instances()).some(
      ({ id, node, state }) => id.startsWith('stock') && node === 'jena-2' && state === 'RUNNING',
    );
  await edge.until('the service runs on the other node', isRunning, WAIT_MS);
  expect(sh('cat jena-2/volumes/stock.1/data/items')).toBe('saved');
  await tendril('volume verify stock');
  await expect(tendril('volume forget stock 0123abcd')).rejects.toThrow('--local');
  await tendril(`volume forget stock ${id} --local`);
  const latest = await takeSnapshot('stock', 'jena');
  expect(await tendril('volume verify stock --on jena/jena-2')).toContain(latest.slice(0, 8));
});

test('a restore follows a move, and chooses the latest snapshot of either node', async () => {
  await edge.addNode('jena-3', 'jena');
  const fileOn = (node: string) => `${node}/volumes/stock.1/data/items`;
  const migrate = async () =>
    tendril(`--site jena migrate ${/^stock\S+/m.exec(await tendril('--site jena get instances'))}`);
  await migrate();
  sh(`echo newest >${fileOn('jena-3')}`);
  await takeSnapshot('stock', 'jena');
  await migrate();
  for (const on of ['', ' --on jena', ' --on jena/jena-2']) {
    sh(`echo damaged >${fileOn('jena-2')}`);
    await tendril(`volume restore stock --yes --discard-current${on}`);
    expect(sh(`cat ${fileOn('jena-[23]')}`)).toBe('newest');
  }
});

test('a new box gets the latest snapshot of a site whose data had moved', async () => {
  for (const node of ['jena', 'jena-2', 'jena-3']) await edge.node(node).powerCut();
  sh('rm -r jena');
  await tendril('site replace jena --yes');
  await edge.addOrchestrator('jena', 'root', true);
  const isWaiting = async () => (await tendril('--site jena get instances')).includes('stock');
  await edge.until('the service waits', isWaiting, WAIT_MS);
  await tendril('volume restore stock --on jena --yes');
  expect(sh('cat jena/volumes/stock.1/data/items')).toBe('newest');
});

/** Audit records and deletions that have to outlast a lost majority, a lost lead or a power cut. */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { AuditRecord } from '../../../src/core/model/views/audit.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

const WAIT_MS = 60_000;

const cli = (site: Deployment, line: string) => site.cli('--context', 'root', ...line.split(' '));

async function listShells(site: Deployment): Promise<readonly AuditRecord[]> {
  return JSON.parse((await cli(site, 'audit list --action shell -o json')).stdout).items;
}

function waitForVoters(site: Deployment, count: number) {
  const countVoters = async () =>
    (await site.api('root').group()).replicas.filter(({ role }) => role === 'voter').length;
  return site.until('all replicas vote', async () => (await countVoters()) === count, WAIT_MS);
}

test('a shell opens while the log accepts nothing, and is audited later, once, with its date', async () => {
  const flags = (name: string) => (name === 'root' ? ['--leadership', 'on-demand'] : []);
  const site = await startDeployment({ rootWorks: true, flags });
  onTestFinished(() => site.close());
  const second = await site.addReplica('second', 'root', 'voter');
  await waitForVoters(site, 2);
  await second.kill();
  for (const _ of [1, 2])
    expect(await cli(site, 'node shell root -- true')).toMatchObject({ exitCode: 0, stderr: '' });
  expect(await listShells(site)).toEqual([]);
  const stuckUntilMs = Date.now();
  await site.root.powerCut();
  await Promise.all([site.root.start(), second.start()]);
  const shells = await site.until(
    'the trail has all shells',
    () => listShells(site).then((all) => all.length >= 2 && all),
    WAIT_MS,
  );
  expect(shells).toHaveLength(2);
  expect(shells.at(-1)?.atMs).toBeLessThan(stuckUntilMs);
}, 180_000);

test('a replica that no longer leads hands its waiting records to the leader', async () => {
  const site = await startDeployment();
  onTestFinished(() => site.close());
  const second = await site.addReplica('second', 'root', 'voter');
  await site.addReplica('third', 'root', 'voter');
  await waitForVoters(site, 3);
  await second.kill();
  const record = {
    action: 'shell',
    subject: 'node/n1',
    details: {},
    sender: { name: 'ann' },
    origin: { process: 'earlier', number: 1, atMs: 1_000 },
  };
  const outbox = join(second.directory, 'audit-outbox.json');
  await writeFile(outbox, JSON.stringify([record, record]));
  await second.start();
  const isEmpty = async () => (await readFile(outbox, 'utf8')).trim() === '[]';
  await site.until('the outbox is empty', isEmpty, WAIT_MS);
  expect(await listShells(site)).toMatchObject([{ atMs: 1_000, sender: { name: 'ann' } }]);
}, 180_000);

test('a deletion that a power cut interrupts finishes by itself, and an event says so', async () => {
  const site = await startDeployment();
  onTestFinished(() => site.close());
  const node = await site.addNode('box', 'root');
  const spec = { volumes: [{ name: 'data', path: 'data' }], placement: { node: 'box' } };
  await site.apply('root', 'db', spec);
  await site.running('root', 'db', 1);
  await site.remove('root', 'db');
  const hasEvent = (text: string) => async () =>
    (await cli(site, 'events -o json')).stdout.includes(text);
  await site.until('db is gone', async () => !(await site.api('root').instances())[0], WAIT_MS);
  node.freeze();
  const deletion = cli(site, 'delete volume db/data');
  await site.until('the deletion has begun', hasEvent('is being deleted on box'), WAIT_MS);
  await site.root.powerCut();
  await node.powerCut();
  expect((await deletion).stderr).toContain('finishes by itself');
  const folder = join(node.directory, 'volumes/db/data');
  expect(existsSync(folder)).toBe(true);
  await site.root.start();
  await node.start();
  await site.until('the deletion has ended', hasEvent('"deleted on box'), WAIT_MS);
  expect(existsSync(folder)).toBe(false);
  expect(await site.api('root').volumes()).toEqual([]);
}, 180_000);

/** An operator with a token of the root works at a site whose address leads nowhere. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 2 }, wires: true });
});
afterAll(() => site?.close());

const atDesk = (...words: string[]) => site.cli('--context', 'root', ...words);
const atSite = (...words: string[]) => atDesk('--site', 'garching', ...words);

const POS = `apiVersion: tendril/v1
kind: Service
metadata: { name: pos }
spec:
  runtime: process
  command: [sh, app/run.sh]
  artifacts: [{ name: app, path: app }]
  update: { provenAfter: 100ms }
`;

test('a service with an artifact is applied, watched, read and listed through the root', async () => {
  await mkdir(join(site.directory, 'app'));
  await writeFile(join(site.directory, 'app/run.sh'), 'echo open; exec sleep 1000000');
  await writeFile(join(site.directory, 'pos.yaml'), POS);
  const [applied, task] = await Promise.all([
    atSite('artifact', 'put', 'app', 'app').then(() => atSite('apply', '-f', 'pos.yaml', '--wait')),
    // It takes longer than the root waits for a list of a cluster.
    atSite('run', '--', 'sh', '-c', 'sleep 3.2; echo counted'),
  ]);
  expect(applied.stdout, applied.stderr).toContain('service/pos is running');
  expect(task).toMatchObject({ exitCode: 0, stdout: 'counted\n' });
  const [logs, all] = await Promise.all([atSite('logs', 'pos'), atDesk('get', 'services', '-A')]);
  expect(logs.stdout).toMatch(/^garching\/pos-\d \| open$/m);
  expect(all.stdout).toMatch(/^garching +pos +RUNNING +1\/1/m);
  expect(await site.api('root').services()).toEqual([]);
});

test('the context of a site behind NAT leads through the root, and a viewer stays one', async () => {
  const added = await atSite('context', 'add', 'shop', '--viewer');
  expect(added.stdout, added.stderr).toContain('context shop added: garching through https://');
  const [read, written] = await Promise.all([
    site.cli('--context', 'shop', 'get', 'services', '-o', 'name'),
    site.cli('--context', 'shop', 'scale', 'pos', '0'),
  ]);
  expect(read.stdout).toBe('service/pos\n');
  expect(written.stderr).toContain('permission services.write');
});

test('drain --wait returns when the node is empty, or names what cannot leave', async () => {
  const [first] = await site.running('garching', 'pos', 1);
  const drained = await atDesk('node', 'drain', `garching/${first?.node}`, '--wait');
  expect(drained.exitCode, drained.stderr).toBe(0);
  expect(site.instanceProcesses([site.node(first?.node ?? '')])).toEqual([]);

  const [{ node = '' } = {}] = await site.api('garching').instances('pos');
  await site.apply('garching', 'scanner', { placement: { node } });
  await site.running('garching', 'scanner', 1);
  expect((await atSite('delete', 'service', 'pos')).exitCode).toBe(0);
  expect(site.instanceProcesses().filter(({ instance }) => instance.startsWith('pos'))).toEqual([]);
  const stuck = await atSite('node', 'drain', node, '--wait');
  expect(stuck.exitCode).toBe(4);
  expect(stuck.stderr).toContain(`cannot leave: its service has placement.node: ${node}`);
});

test('stopping a per-site database and removing its site both need consent', async () => {
  await site.addNode('till', 'garching');
  const volumes = [{ name: 'data', path: 'data' }];
  await site.apply('root', 'db', { replicas: 'per-site', volumes, placement: { node: 'till' } });
  await site.running('root', 'db', 1);
  const provider = (await atDesk('user', 'create', 'pia', '--role', 'provider')).stdout.trim();
  const hidden = await atDesk('--token', provider, 'cluster', 'remove', 'garching');
  expect(hidden.stderr).toContain('garching has 1 volume');
  expect(hidden.stderr).not.toContain('db/data');
  const refused = await atDesk('node', 'drain', 'garching/till');
  expect(refused.exitCode).toBe(4);
  expect(refused.stderr).toMatch(/db would stop.*--force/s);
  expect(await atDesk('node', 'drain', 'garching/till', '--force')).toMatchObject({ exitCode: 0 });
  expect(await atDesk('node', 'remove', 'garching/till')).toMatchObject({ exitCode: 0 });
  expect((await atDesk('--site', 'garching', 'get', 'volumes')).stdout).toMatch(
    /^db\/data.*missing/m,
  );
});

test('a site without a link is named, and the list does not fail', async () => {
  site.wire('garching').stall();
  const { exitCode, stderr } = await atDesk('get', 'services', '-A', '--request-timeout', '1s');
  expect(stderr).toContain('warning: site garching is not included: ');
  expect(exitCode).toBe(0);
});

/** Follows docs/how-to/lost-boxes.md, at one-box sites that have joined with a shared token. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { call } from '../../../src/adapters/tls/call.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';
import { TendrilProcess } from '../../rig/tendril-process.ts';
import { Team } from '../../rig/two-teams.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const WAIT_MS = 120_000;
let edge: Deployment;
let shared: string;

async function tendril(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  if (exitCode !== 0) throw new Error(stderr);
  return (stdout + stderr).trim();
}

const untilShown = (words: string, pattern: RegExp) =>
  edge.until(`${words} shows ${pattern}`, async () => pattern.test(await tendril(words)), WAIT_MS);
const sh = (script: string) =>
  execFileSync('sh', ['-ec', script], {
    cwd: edge.directory,
    encoding: 'utf8',
    stdio: 'pipe',
  }).trim();

function declare(kind: string, name: string, spec: object): Promise<string> {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
  writeFileSync(join(edge.directory, 'manifest.json'), JSON.stringify(manifest));
  return tendril('apply -f manifest.json');
}

const joinFlags = (token: string) => [
  '--parent',
  `https://127.0.0.1:${edge.root.port}`,
  '--token',
  token,
];

async function startBox(box: string, site: string, token: string): Promise<void> {
  const port = await freePort();
  const started = new TendrilProcess({
    name: box,
    directory: join(edge.directory, box),
    port,
    link: null,
    firstFlags: ['--name', site, '--listen', `127.0.0.1:${port}`, ...joinFlags(token)],
    flags: ['--no-save-context'],
    env: edge.env,
  });
  await started.start();
  edge.processes.set(box, started);
}

/** The code with which the root responds to the files of a box. */
function presentKeyOf(box: string): Promise<unknown> {
  const read = (name: string) => readFileSync(join(edge.directory, box, 'documents', name), 'utf8');
  const trust = {
    keyPem: read('member-key.pem'),
    certificatePem: read('member.pem'),
    caPem: read('parent-ca.pem'),
  };
  const path = `/v1/children/blobs/${'0'.repeat(64)}?bytes=1&from=0`;
  const url = `https://127.0.0.1:${edge.root.port}`;
  return call({ url, method: 'GET', path, trust }).catch(({ code }) => code);
}

beforeAll(async () => {
  edge = await startDeployment();
  shared = await tendril('token create --role site --uses 20');
  await startBox('ulm', 'ulm', shared);
  const volumes = [{ name: 'data', path: 'data' }];
  await edge.apply('root', 'books', { volumes });
  await edge.running('root', 'books', 1, WAIT_MS);
  await startBox('graz', 'graz', shared);
  const data = { KEY: 'value' };
  for (const site of ['ulm', 'graz']) {
    await declare('Site', site, {});
    await declare('Secret', `payment-${site}`, { provides: 'payment', site, data: { KEY: site } });
  }
  for (const name of ['former', 'of-task', 'unused']) await declare('Secret', name, { data });
  for (const spec of [{ data, nodes: { select: 'site=ulm' } }, { data }])
    await declare('Secret', 'of-nodes', spec);
  const program = { runtime: 'process', secrets: [{ name: 'of-task' }], command: ['true'] };
  await declare('Task', 'job', { ...program, parallel: 'per-site' });
  await tendril('task submit job');
  await untilShown('get runs', /SUCCEEDED/);
  for (const name of ['former', 'payment']) {
    const command = ['sh', '-c', 'echo $KEY >data/key; exec sleep 1000000'];
    await edge.apply('root', 'till', {
      replicas: 'per-site',
      command,
      volumes,
      secrets: [{ name }],
    });
    const wanted = name === 'former' ? 'value\nvalue' : 'graz\nulm';
    await edge.until(
      'the tills run',
      () => sh('cat */volumes/till.1/data/key') === wanted,
      WAIT_MS,
    );
  }
  for (const name of ['till', 'books']) {
    sh(`echo sold >ulm/volumes/${name}.1/data/sales`);
    await tendril(`volume snapshot ${name} --on ulm`);
  }
  await untilShown('get volumes', /till\/data +ulm .* \d\w+$/m);
});

afterAll(() => edge?.abandon());

test('sites/revoked-opens-nothing, and sites/secrets-are-recorded', async () => {
  const team = await Team.create(edge, 'team');
  expect((await team.cli('site', 'revoke', 'ulm')).stderr).toContain('nodes.write');
  await expect(tendril('site replace ulm')).rejects.toThrow('--yes');
  expect(await presentKeyOf('ulm')).not.toBe('not_a_member');
  const unused = await tendril('token create --role site --name ulm');
  const processes = edge.instanceProcesses();

  expect(await tendril('site revoke ulm')).toMatch(
    /held:\s+former\s+of-nodes\s+of-task\s+payment-ulm\s+Revoked/,
  );
  await untilShown('get sites', /graz +healthy.*\nulm +offline .*revoked/);
  expect((await team.cli('describe', 'site', 'ulm')).stdout).not.toContain('payment');
  await edge.root.powerCut();
  await edge.root.start();
  expect(await presentKeyOf('ulm')).toBe('not_a_member');
  await untilShown('events', /it was revoked, and is still trying/);
  await expect(startBox('thief-1', 'bonn', shared)).rejects.toThrow(/token/i);
  await expect(startBox('thief-2', 'ulm', unused)).rejects.toThrow(/token/i);
  const anonymous = await tendril('token create --role site');
  await expect(startBox('thief-3', 'ulm', anonymous)).rejects.toThrow('The name is taken');
  expect(edge.instanceProcesses()).toEqual(processes);
});

test('a new box takes over the name and the services, which wait for their data', async () => {
  const [lost = ''] = (await tendril('site replace ulm')).split('\n');
  const output = await tendril('site replace ulm');
  await expect(startBox('thief-4', 'ulm', lost)).rejects.toThrow(/token/i);
  expect(output).toMatch(/till\/data +\d/);
  await startBox('spare', 'ulm', output.split('\n')[0] ?? '');
  await untilShown('--site ulm get instances -o wide', /books.*volume.*\n.*till.*volume/);
  expect(sh('find spare graz -path "*/books.1/data" -o -path "spare/*/data/key"')).toBe('');
  for (const name of ['till', 'books']) await tendril(`volume restore ${name} --on ulm --yes`);
  expect(sh('cat spare/volumes/*/data/sales')).toBe('sold\nsold');
  await untilShown('get sites', /ulm +healthy +2\/2/);
  expect(await presentKeyOf('ulm')).toBe('not_a_member');
});

test('a box that was revoked by mistake returns with a new token, and restarts nothing', async () => {
  const processes = edge.instanceProcesses();
  const [token = ''] = (await tendril('site replace graz --yes')).split('\n');
  await edge.node('graz').stop();
  sh('mkdir copy && cp -a graz/documents copy');
  await edge.node('graz').start(joinFlags(token));
  await untilShown('get sites', /graz +healthy/);
  expect(edge.instanceProcesses()).toEqual(processes);
  expect(await presentKeyOf('copy')).toBe('not_a_member');
});

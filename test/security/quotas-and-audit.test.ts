/** Quotas, rate limits and the audit trail, with real processes (ADR 0021). */
import { readdirSync, statSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { AuditRecord } from '../../src/core/model/views/audit.ts';
import type { AttackInit } from '../hostile/attacker.ts';
import { buildProgram, runProgram } from '../rig/child-program.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { codeOf, type RawRequest, rawRequest } from '../rig/raw-request.ts';

const WAIT_MS = 60_000;
const FLOOD_REQUESTS = 15_000;

let site: Deployment;
/** The tokens of developers in `shop` and in `lab`. */
let ann: string;
let bob: string;

beforeAll(async () => {
  site = await startDeployment({ clusters: { east: 1 }, wires: true });
  const namespace = (name: string) =>
    `apiVersion: tendril/v1\nkind: Namespace\nmetadata: {name: ${name}}`;
  await site.cliWithInput(
    ['shop', 'lab'].map(namespace).join('\n---\n'),
    ...AT_ROOT,
    'apply',
    '-f',
    '-',
  );
  const developer = async (name: string, within: string) =>
    (await cli('user', 'create', name, '--role', 'developer', '-n', within)).stdout.trim();
  [ann, bob] = await Promise.all([developer('ann', 'shop'), developer('bob', 'lab')]);
});
afterAll(() => site?.close());

const AT_ROOT = ['--context', 'root'];
const cli = (...words: string[]) => site.cli(...AT_ROOT, ...words);

async function request(path: string, init: Partial<RawRequest>, orchestrator = 'root') {
  const { caPem = '', server, token } = await site.target(orchestrator);
  return rawRequest(server + path, { caPem: caPem ?? '', token, ...init });
}

async function records(query: string, orchestrator = 'root'): Promise<readonly AuditRecord[]> {
  return JSON.parse((await request(`/v1/audit?${query}`, {}, orchestrator)).text).items;
}

test('a cluster that is cut off stays within the quota of its parent', async () => {
  expect((await cli('quota', 'shop', 'instances=1', 'disk=1Ki')).stdout).toMatch(
    /instances +0 +1\n/,
  );
  const spec = { replicas: 'per-node', env: { PASSWORD: 'hunter2' } } as const;
  await site.apply('root', 'agent.shop', spec);
  await site.running('root', 'agent.shop', 1, WAIT_MS);
  const reasonIn = (orchestrator: string, reason: RegExp) =>
    site.until(
      `${orchestrator} says ${reason}`,
      async () => (await site.api(orchestrator).services()).some((one) => reason.test(one.reason)),
      WAIT_MS,
    );
  site.wire('east').refuse();
  await site.addNode('east-2', 'east');
  await reasonIn('east', /^1 instance is waiting for the quota at the parent$/);
  expect(await site.api('east').instances()).toHaveLength(1);
  site.wire('east').heal();
  await reasonIn('root', /^1 instance is waiting for the quota of shop, instances: needs 1 more/);
  await cli('quota', 'shop', 'instances=2');
  await site.until('both nodes run it', () => site.instanceProcesses().length === 2, WAIT_MS);
  const lowered = await cli('quota', 'shop', 'instances=1');
  expect(lowered.stderr).toContain('exceeds its quota (instances 2 of 1)');
  expect((await cli('get', 'namespaces')).stdout).toMatch(/^shop +1 +2\/1 /m);
});

test('a folder counts with the blocks of its files', async () => {
  const folder = join(site.directory, 'model');
  await mkdir(folder);
  await writeFile(join(folder, 'weights'), 'x'.repeat(2_048));
  const { exitCode, stderr } = await cli('-n', 'shop', 'artifact', 'put', 'model', folder);
  expect([exitCode, stderr]).toEqual([
    1,
    expect.stringMatching(/disk: needs 4\d{3} more, 0 of 1Ki/), // one block, and the list of files
  ]);
});

test('the command line waits for the time that the answer 429 names', async () => {
  await cli('quota', 'shop', 'rate=0.5', 'burst=1');
  const refused = await site.until(
    'the bucket is empty',
    async () => {
      const answer = await request('/v1/services', { token: ann });
      return answer.status === 429 && answer;
    },
    WAIT_MS,
  );
  expect([codeOf(refused), refused.headers['retry-after']]).toEqual([
    'rate_limited',
    expect.stringMatching(/^[12]$/),
  ]);
  // It sends several requests, so at least one has to wait.
  const run = await cli('--token', ann, '-n', 'shop', 'describe', 'service', 'agent');
  expect(run).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('Too many requests') });
});

test('a flood of refused requests writes nothing, and starves neither users nor nodes', async () => {
  const attacker = await buildProgram(join(import.meta.dirname, '../hostile/attacker.ts'));
  const traces = async () => ({
    index: (await site.api('root').status()).log.index,
    events: await site.api('root').events(),
    files: readdirSync(site.root.directory, { recursive: true, encoding: 'utf8' }).map((path) => [
      path,
      statSync(join(site.root.directory, path)).size,
    ]),
  });
  const [before, linesBefore] = [await traces(), site.root.log.length];
  const init: AttackInit = {
    attack: 'refused requests',
    connections: 48,
    port: site.root.port ?? 0,
    seconds: 600,
    token: ann,
    requests: FLOOD_REQUESTS,
  };
  const flood = runProgram([process.execPath, attacker, JSON.stringify(init)]);
  let isOver = false;
  const ended = flood.ended.finally(() => {
    isOver = true;
  });
  const statuses = new Set<number>();
  while (!isOver) statuses.add((await request('/v1/services', { token: bob })).status);
  expect(await ended).toEqual({ exitCode: 0, stderr: '' });
  const counts = JSON.parse(flood.lines.join(''));
  for (const status of [401, 403, 429]) expect(counts[status]).toBeGreaterThan(FLOOD_REQUESTS / 5);
  expect([...statuses]).toEqual([200]);
  // A lost session would be an event.
  expect(await traces()).toEqual(before);
  expect(site.root.log.length - linesBefore).toBeLessThan(10);
});

test('the audit trail names the user, the address and the parent, also for exec and upgrades', async () => {
  await site.apply('root', 'web.lab');
  await site.running('root', 'web.lab', 1, WAIT_MS);
  await cli('--token', bob, '-n', 'lab', 'exec', 'web', '--', 'echo', 'hunter2');
  const [exec] = await site.until(
    'the session has its record',
    async () => {
      const found = await records('user=bob');
      return found.length > 0 && found;
    },
    WAIT_MS,
  );
  expect(exec).toMatchObject({
    action: 'exec',
    sender: { address: '127.0.0.1', token: expect.any(String) },
    changes: [{ field: 'program', after: 'echo' }],
  });
  // The node has no such package, so it stays as it is.
  const order = {
    step: 'restart',
    version: '9.0.0',
    package: { sha256: 'a'.repeat(64), bytes: 1 },
  };
  await request('/v1/upgrades/east-1', { method: 'POST', body: JSON.stringify(order) }, 'east');
  expect(await records('action=upgrade', 'east')).toMatchObject([{ subject: 'node/east-1' }]);
  await cli('node', 'cordon', 'east/east-2');
  expect(await records('action=cordon', 'east')).toMatchObject([
    { subject: 'node/east-2', sender: { address: '127.0.0.1', parents: ['root'] } },
  ]);
  await cli('node', 'shell', 'east/east-2', '--', 'echo', 'hunter2');
  for (const action of ['cordon', 'shell'])
    expect(await records(`action=${action}`)).toMatchObject([
      {
        subject: 'node/east-2',
        sender: { address: '127.0.0.1' },
        changes: expect.arrayContaining([{ field: 'site', before: null, after: 'east' }]),
      },
    ]);
  const { stdout } = await cli('-n', 'shop', 'audit', 'list', 'service/agent');
  expect(stdout).toContain('+ spec.env.PASSWORD: (hidden)');
  expect(JSON.stringify(await records('limit=999'))).not.toContain('hunter2');
  expect((await request('/v1/audit', { token: bob })).status).toBe(403);
});

test('a replica forwards the true address, and the records survive a crash', async () => {
  const group = await startDeployment();
  onTestFinished(() => group.close());
  await group.addReplica('second', 'root', 'learner');
  for (const orchestrator of ['root', 'second']) {
    const { caPem, server, token } = await group.target(orchestrator);
    const init = { caPem: caPem ?? '', token, headers: { 'tendril-client': '192.0.2.1' } };
    const resources = [
      { apiVersion: 'tendril/v1', kind: 'Namespace', metadata: { name: orchestrator } },
    ];
    const body = JSON.stringify({ resources });
    // It is refused until the new replica has reported its release.
    await group.until(
      `${orchestrator} accepts a namespace`,
      async () =>
        (await rawRequest(`${server}/v1/apply`, { ...init, method: 'POST', body })).text.includes(
          '"created"',
        ),
      WAIT_MS,
    );
  }
  const audit = async (...words: string[]) =>
    JSON.parse((await group.cli(...AT_ROOT, 'audit', ...words, '-o', 'json')).stdout);
  const record = { sender: { address: '127.0.0.1' } };
  expect((await audit('list', 'namespace')).items).toMatchObject([record, record]);
  const verdict = await audit('verify');
  expect(verdict.ok).toBe(true);
  await group.root.kill();
  await group.root.start();
  expect(await audit('verify')).toEqual(verdict);
});

/** artifacts/copies-expire and artifacts/expired-bytes-go, with real processes. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { call } from '../../../src/adapters/tls/call.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

/** Passes each request on to the program's socket. */
const PROXY = `const net = require('node:net');
net.createServer((near) => {
  const far = net.connect(process.env.TENDRIL_SOCKET);
  for (const [from, to] of [[near, far], [far, near]]) from.on('error', () => to.destroy()).pipe(to);
}).listen(process.env.PORT);`;
const TTL_S = 75;
const WAIT_MS = 120_000;

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { ulm: 1 }, wires: true });
  await site.addOrchestrator('bonn', 'root', true);
  await site.addReplica('store', 'root', 'learner', ['--no-worker']);
  const spec = {
    runtime: 'javascript',
    script: `const require = process.getBuiltinModule;\n${PROXY}`,
    replicas: 'per-site',
    ports: [{ name: 'http' }],
    objects: [{ keys: '*', write: true }],
  };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'app' }, spec };
  const words = ['--context', 'root', 'apply', '-f', '-', '--wait'];
  expect(await site.cliWithInput(JSON.stringify(manifest), ...words)).toMatchObject({
    exitCode: 0,
  });
}, 300_000);
afterAll(() => site?.close());

const object = (at: string, ...words: string[]) => site.cli('--context', at, 'object', ...words);

async function set(key: string, text: string, ...flags: string[]): Promise<void> {
  await writeFile(join(site.directory, key), text);
  expect(await object('root', 'set', key, key, ...flags)).toMatchObject({ exitCode: 0 });
}

/** Sends a request as the program at this site. */
function ask(at: string, target: string, init?: RequestInit): Promise<Response> {
  const send = async () => {
    const [instance] = await site.api(at).instances('app');
    return fetch(`http://127.0.0.1:${instance?.endpoints[0]?.port}/objects/${target}`, init);
  };
  return site.until(`the program at ${at} responds`, () => send().catch(() => null), WAIT_MS);
}

function holdersOf(text: string): string[] {
  const hash = createHash('sha256').update(text).digest('hex');
  const holders = [...site.processes.values()].filter(({ directory }) =>
    existsSync(join(directory, 'blobs', hash)),
  );
  return holders.map(({ name }) => name).sort();
}

test('objects and their copies expire at offline sites, across a power cut', async () => {
  const ttl = ['--ttl', `${TTL_S}s`];
  await set('lasting', 'shared bytes');
  await set('twin', 'shared bytes', ...ttl);
  await set('offer', 'half price', ...ttl);
  for (const at of ['ulm', 'bonn'])
    for (const key of ['offer', 'twin', 'lasting']) expect((await ask(at, key)).status).toBe(200);
  expect((await object('root', 'list')).stdout).toMatch(
    /EXPIRES IN\nlasting .* -\noffer .* \d+s\n/,
  );
  expect(await object('root', 'snapshot', 'friday')).toMatchObject({
    stdout: 'artifact/friday has 1 objects\n',
  });
  expect(holdersOf('half price')).toEqual(['bonn', 'root', 'store', 'ulm', 'ulm-1']);

  for (const name of ['ulm', 'bonn']) site.wire(name).refuse();
  const written = await ask('bonn', `session?ttl=${TTL_S}s`, { method: 'PUT', body: 'a session' });
  expect(await written.json()).toMatchObject({ ttlMs: TTL_S * 1_000 });
  site.wire('ulm-1').refuse();
  await Promise.all(
    ['bonn', 'ulm'].map(async (name) => {
      await site.node(name).powerCut();
      await site.node(name).start();
    }),
  );
  await site.node('ulm-1').kill();
  await site.node('ulm-1').start();
  expect(await (await ask('bonn', 'offer')).text()).toBe('half price');
  expect((await object('ulm', 'get', 'offer', '-')).stderr).toMatch(/and expires in \d+s/);

  const left = () => [...holdersOf('half price'), ...holdersOf('a session')];
  await site.until('the bytes are gone', () => left().length === 0, TTL_S * 1_000 + WAIT_MS);
  expect(holdersOf('shared bytes')).toEqual(['bonn', 'root', 'store', 'ulm', 'ulm-1']);
  const statuses = (at: string) =>
    Promise.all(
      ['offer', 'twin', 'session', 'lasting'].map(async (key) => (await ask(at, key)).status),
    );
  expect(await statuses('bonn')).toEqual([503, 503, 503, 200]);

  for (const name of ['ulm', 'ulm-1', 'bonn']) site.wire(name).heal();
  for (const at of ['ulm', 'bonn']) {
    await site.until(
      `${at} is online`,
      async () => (await ask(at, 'offer')).status === 404,
      WAIT_MS,
    );
    expect(await statuses(at)).toEqual([404, 404, 404, 200]);
  }
}, 600_000);

test('the bytes of a version that was overwritten go too, and a write without a ttl lasts', async () => {
  await set('note', 'first', '--ttl', '1h');
  expect(await (await ask('ulm', 'note')).text()).toBe('first');
  await set('note', 'second');
  const response = await ask('ulm', 'note');
  expect([await response.text(), response.headers.get('expires')]).toEqual(['second', null]);
  await site.until('the first version is gone', () => holdersOf('first').length === 0, WAIT_MS);
}, 300_000);

test('a site of an earlier version, which would keep its copy, gets no expiring object', async () => {
  await set('coupon', 'ten off', '--ttl', '1h');
  const read = (file: string) =>
    readFileSync(join(site.node('bonn').directory, 'documents', file), 'utf8');
  const trust = {
    keyPem: read('member-key.pem'),
    certificatePem: read('member.pem'),
    caPem: read('parent-ca.pem'),
  };
  const url = `https://127.0.0.1:${site.root.port}`;
  const get = (query: string) =>
    call({ url, trust, method: 'GET', path: `/v1/children/objects/coupon${query}` });
  await expect(get('')).rejects.toMatchObject({ code: 'not_found' });
  expect(await get('?expires=true')).toMatchObject({ ttlMs: 3_600_000 });
});

test("a task's output has its time to live, and an invalid one is refused", async () => {
  const outputs = [{ path: 'sum', object: 'sum', ttl: '1d' }];
  const spec = { runtime: 'process', command: ['sh', '-c', 'echo 7 > sum'], outputs };
  const task = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name: 'sum' }, spec };
  await site.cliWithInput(JSON.stringify(task), '--context', 'root', 'apply', '-f', '-');
  expect(await site.cli('--context', 'root', 'task', 'submit', 'sum', '--follow')).toMatchObject({
    exitCode: 0,
  });
  expect((await object('root', 'list', 'sum')).stdout).toMatch(/^sum .* 23h$/m);
  expect((await object('root', 'set', 'sum', 'sum', '--ttl', '0s')).stderr).toContain('from 1s');
});

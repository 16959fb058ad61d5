/** artifacts/copies-expire and artifacts/expired-bytes-go, with real processes. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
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
});

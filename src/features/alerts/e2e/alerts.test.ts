/** The use of nodes, and alerts that reach a webhook, with real processes. */
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../../../test/rig/deployment.ts';
import { allPaused } from '../../../../test/rig/paused.ts';

interface Message {
  readonly alert: string;
  readonly text: string;
  readonly changes: readonly { readonly node: string; readonly state: string }[];
}

let deployment: Deployment;
let receiver: Server;
let webhook = '';
let loadFolder = '';
let busy: readonly string[] = [];
const messages: Message[] = [];
/** The status of the next answers; then 204. */
const refusals = [503];

beforeAll(async () => {
  receiver = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk) => {
      body += chunk;
    });
    request.on('end', () => {
      messages.push(JSON.parse(body));
      response.writeHead(refusals.shift() ?? 204).end();
    });
  }).listen(0, '127.0.0.1');
  await once(receiver, 'listening');
  const { port } = receiver.address() as AddressInfo;
  webhook = `http://127.0.0.1:${port}/hook?key=sesame`;
  loadFolder = await mkdtemp(join(tmpdir(), 'tendril-load-'));
  const loadFile = join(loadFolder, 'load.json');
  await writeFile(loadFile, '{"cpu": 0.95}');
  busy = ['--load-from', loadFile];
  deployment = await startDeployment({
    nodes: 2,
    flags: (name) => (name === 'root' ? [] : [...busy, '--label', `site=${name}`]),
  });
});
afterAll(async () => {
  receiver?.close();
  await deployment?.close();
  await rm(loadFolder, { recursive: true, force: true });
});

const ok = async (...words: string[]) => {
  const { exitCode, stderr, stdout } = await deployment.cli(...words);
  expect([exitCode, stderr]).toEqual([0, '']);
  return stdout;
};

async function apply(
  site: Deployment,
  ...alerts: readonly (readonly [name: string, spec: object])[]
): Promise<void> {
  const items = alerts.map(([name, spec]) => ({
    apiVersion: 'tendril/v1',
    kind: 'Alert',
    metadata: { name },
    spec,
  }));
  const manifest = items.map((item) => JSON.stringify(item)).join('\n---\n');
  expect(await site.cliWithInput(manifest, 'apply', '-f', '-')).toMatchObject({ exitCode: 0 });
}

const changes = (alert: string) =>
  messages
    .filter((message) => message.alert === alert)
    .flatMap((message) => message.changes.map(({ node, state }) => `${node} ${state}`));

test('each node reports the use of its CPU, memory and disk', async () => {
  await deployment.until(
    'both have a reading',
    async () => (await deployment.api('root').nodes()).items.every(({ use }) => use !== undefined),
    10_000,
  );
  expect(await ok('get', 'nodes', '-o', 'wide')).toMatch(/root-1 .* \d+%\/\d+%\/\d+%\n/);
  expect(await ok('describe', 'node', 'root-1')).toMatch(/\n {2}memory +\d+% /);
  const { use } = await deployment.api('root').usageOf('root-2');
  expect(use?.memory.lastHour?.max).toBeGreaterThan(0);
});

test('an alert fires for the selected nodes, and its webhook gets every change', async () => {
  await apply(
    deployment,
    [
      'busy',
      { metric: 'cpu', above: '90%', for: '1m', select: 'site=root-2', webhook, allowLocal: true },
    ],
    ['away', { metric: 'silent', for: '5s', webhook, allowLocal: true }],
  );
  // The first answer was a refusal, so it gets the message once more.
  await deployment.until('the webhook has it twice', () => changes('busy').length === 2, 30_000);
  expect(changes('busy')).toEqual(['root-2 firing', 'root-2 firing']);
  expect(messages[0]?.text).toBe('busy (cpu above 90% for 1m) fires for root-2 (95%)');

  await deployment.node('root-1').kill();
  await deployment.until('the loss is told', () => changes('away').length === 1, 30_000);
  expect(await ok('get', 'alerts')).toMatch(/away +root-1 +silent for 5s/);
  await deployment.node('root-1').start();
  await deployment.until('the return is told', () => changes('away').length === 2, 30_000);
  expect(changes('away')).toEqual(['root-1 firing', 'root-1 resolved']);

  const told = await ok('describe', 'alert', 'busy');
  expect(told).toContain('webhook delivery failed and will be retried');
  expect(told).toContain('fires for root-2');
  expect(told).toMatch(/http:\/\/127.0.0.1:\d+\/\.\.\.\n/);
  const log = JSON.stringify(deployment.node('root').log);
  expect(`${told}${log}`).not.toContain('sesame');
});

test('with leadership on demand, each replica watches the nodes that are connected with it', async () => {
  const names = ['root', 'n2', 'n3'];
  const flags = (name: string) => [
    ...busy,
    ...(name === 'root' ? ['--leadership', 'on-demand'] : []),
  ];
  const site = await startDeployment({ rootWorks: true, flags });
  try {
    for (const name of names.slice(1)) await site.addReplica(name, 'root', 'voter', busy);
    await allPaused(site, names, 3);
    await apply(site, [
      'hot',
      { metric: 'cpu', above: '90%', for: '1m', webhook, allowLocal: true },
    ]);
    await site.until('it fires for all', () => changes('hot').length === 3, 60_000);
    expect(changes('hot').sort()).toEqual(['n2 firing', 'n3 firing', 'root firing']);
    await allPaused(site, names, 3);
    for (const node of names)
      await site.until(
        `all replicas say the same of ${node}`,
        async () => {
          const usages = await Promise.all(names.map((name) => site.api(name).usageOf(node)));
          const times = usages.map(({ lastReadingMs }) => lastReadingMs);
          return times[0] !== null && new Set(times).size === 1;
        },
        10_000,
      );
  } finally {
    await site.abandon();
  }
});

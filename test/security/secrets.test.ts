/**
 * A secret on its way from a manifest through the root and a cluster to a program. Nothing that
 * stays behind contains it.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { memoryFolders } from '../../src/adapters/shared/linux/memory-folders.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { rawRequest } from '../rig/raw-request.ts';

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
});
afterAll(() => site?.close());

const [PASSWORD, TOKEN, NEW_TOKEN, READABLE] = [1, 2, 3, 4].map(() =>
  randomBytes(12).toString('hex'),
);

const manifest = (token = TOKEN) => `
apiVersion: tendril/v1
kind: Secret
metadata: { name: db }
spec: { data: { PASSWORD: "${PASSWORD}" } }
---
apiVersion: tendril/v1
kind: Secret
metadata: { name: api }
spec: { data: { token: "${token}" } }
---
apiVersion: tendril/v1
kind: Config
metadata: { name: settings }
spec: { data: { LEVEL: "${READABLE}" } }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: reader }
spec:
  runtime: process
  command: [sh, -c, 'trap "echo signalled" HUP; while :; do sleep 1000000 & wait; done']
  configs: [{ name: settings }]
  secrets: [{ name: db }, { name: api, folder: conf, onChange: signal }]
`;

const apply = async (text: string, ...words: string[]) => {
  const run = await site.cliWithInput(text, '--context', 'root', 'apply', '-f', '-', ...words);
  expect(run).toMatchObject({ exitCode: 0 });
  return run;
};

/** Whether the program has these values, as the kernel shows it to root. */
function hasValues(token: string | undefined): boolean {
  return site
    .node('garching-1')
    .instances()
    .some(({ pid }) => {
      const environment = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
      const file = readFileSync(`/proc/${pid}/cwd/conf/token`, 'utf8');
      return environment.includes(`PASSWORD=${PASSWORD}`) && file === token;
    });
}

/** Where the node keeps the files of secrets. */
const inMemory = () =>
  memoryFolders('secrets').map((folder) => join(folder, site.node('garching-1').uid ?? ''));

/** All files of all data directories. With `recursive`, Node 24 would follow links into memory. */
function* files(folder = site.directory): Generator<readonly [string, string]> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) yield* files(path);
    if (entry.isFile()) yield [path, readFileSync(path, 'latin1')];
  }
}

/** What a user can read without naming a resource. */
async function* answers(orchestrator: string): AsyncGenerator<readonly [string, string]> {
  const { server, caPem, token } = await site.target(orchestrator);
  const read = (path: string) => rawRequest(`${server}${path}`, { caPem: caPem ?? '', token });
  const { paths } = JSON.parse((await read('/openapi.json')).text) as { paths: object };
  for (const [path, methods] of Object.entries(paths))
    if ('get' in methods && !path.includes('{'))
      yield [`${orchestrator}: ${path}`, (await read(path)).text];
}

async function placesOf(texts: readonly (string | undefined)[]): Promise<readonly string[]> {
  const found: string[] = [];
  const look = ([place, content]: readonly [string, string]) => {
    const forms = texts.flatMap((text = '') => [text, Buffer.from(text).toString('base64')]);
    if (forms.some((form) => content.includes(form))) found.push(place);
  };
  for (const file of files()) look(file);
  for (const { name, log } of site.processes.values())
    look([`log of ${name}`, JSON.stringify(log)]);
  for (const orchestrator of ['root', 'garching'])
    for await (const answer of answers(orchestrator)) look(answer);
  return found;
}

test('a program has its secrets, also after a reboot without its orchestrator, and nothing else has them', async () => {
  const applied = await apply(manifest());
  const [instance] = await site.running('root', 'reader', 1);
  await site.until('it has them', () => hasValues(TOKEN), 10_000);

  await Promise.all([site.root.kill(), site.cluster('garching').kill()]);
  const node = site.node('garching-1');
  await node.powerCut();
  for (const folder of inMemory()) rmSync(folder, { recursive: true, force: true });
  await node.start();
  await site.until('it has them again, without an orchestrator', () => hasValues(TOKEN), 10_000);
  await Promise.all([site.root.start(), site.cluster('garching').start()]);
  await site.running('root', 'reader', 1);

  const preview = await apply(manifest(NEW_TOKEN), '--dry-run', '-o', 'json');
  const changed = await apply(manifest(NEW_TOKEN));
  await site.until('it has the new file', () => hasValues(NEW_TOKEN), 10_000);
  await site.until(
    'it got a signal',
    async () =>
      (await site.cli('--context', 'root', 'logs', 'reader')).stdout.includes('signalled'),
    10_000,
  );
  const [same] = await site.running('root', 'reader', 1);
  expect(same?.id).toBe(instance?.id);

  const secrets = [PASSWORD, TOKEN, NEW_TOKEN];
  const said = [applied, preview, changed].map(({ stdout, stderr }) => stdout + stderr).join();
  expect(secrets.filter((text = '') => said.includes(text))).toEqual([]);
  expect(await placesOf(secrets)).toEqual([]);
  // The search finds what is not secret.
  expect(await placesOf([READABLE])).toEqual(
    expect.arrayContaining([
      expect.stringContaining('garching-1/documents/assignments.json'),
      'root: /v1/configs',
      'garching: /v1/services',
    ]),
  );

  await site.remove('root', 'reader');
  expect(inMemory().filter(existsSync)).toEqual([]);
});

test('the nodes that match have a config and a secret as files', async () => {
  const [key = ''] = [randomBytes(12).toString('hex')];
  const nodes = "nodes: { select: 'cluster=garching,!quiet' }";
  await apply(`
apiVersion: tendril/v1
kind: Config
metadata: { name: motd }
spec: { ${nodes}, data: { text: "Welcome to \${node.name}" } }
---
apiVersion: tendril/v1
kind: Secret
metadata: { name: vpn }
spec: { ${nodes}, data: { key: "${key}" } }
`);
  const file = (path: string) => join(site.directory, 'garching-1', path);
  const hasText = (path: string, text: string) =>
    existsSync(file(path)) && readFileSync(file(path), 'utf8') === text;
  await site.until('the node has both', () => hasText('secrets/vpn/key', key), 10_000);
  expect(hasText('configs/motd/text', 'Welcome to garching-1')).toBe(true);
  const progress = async () =>
    (await site.cli('--context', 'root', 'get', 'configs', '--no-headers')).stdout;
  await site.until('the root knows', async () => / 1\/1 /.test(await progress()), 10_000);
  expect(await placesOf([key])).toEqual([]);

  const label = await site.cli('--context', 'garching', 'node', 'label', 'garching-1', 'quiet=yes');
  expect(label).toMatchObject({ exitCode: 0 });
  const hasNone = () => !existsSync(file('configs/motd')) && !existsSync(file('secrets/vpn'));
  await site.until('the node has none of them', hasNone, 10_000);
});

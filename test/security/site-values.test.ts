/** A root and two one-box shops, each with its own payment key (ADR 0019). */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

const BOUND_MS = 90_000;
/** Responds with what the program was given, and with its process id. */
const TILL = `
const { SHOP, IBAN, KEY, PORT } = process.env;
require('http').createServer((_, response) => response.end(JSON.stringify({ SHOP, IBAN, KEY, pid: process.pid }))).listen(PORT);
`;

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment();
  for (const name of ['ulm', 'graz']) await site.addOrchestrator(name, 'root', true);
});
afterAll(() => site?.close());

async function apply(...resources: (readonly [string, string, object])[]): Promise<void> {
  const file = join(site.directory, 'resources.yaml');
  const documents = resources.map(([kind, name, spec]) =>
    stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec }),
  );
  await writeFile(file, documents.join('---\n'));
  expect(await site.cli('--context', 'root', 'apply', '-f', file)).toMatchObject({ exitCode: 0 });
}

const keyOfUlm = (KEY: string) =>
  ['Secret', 'payment-ulm', { provides: 'payment', site: 'ulm', data: { KEY } }] as const;

function tillWith(shop: string, key: string): Promise<unknown> {
  const query = async () => {
    const [endpoint] = (await site.api(shop).instances()).flatMap(({ endpoints }) => endpoints);
    const response = await fetch(`http://127.0.0.1:${endpoint?.port}`);
    const till = (await response.json()) as { readonly KEY: string };
    return till.KEY === key ? till : null;
  };
  return site.until(`${shop} has ${key}`, () => query().catch(() => null), BOUND_MS);
}

/** Everything that the site has on its disk, and what its API shows of the service. */
async function knownAt(shop: string): Promise<string> {
  const entries = await readdir(site.cluster(shop).directory, {
    recursive: true,
    withFileTypes: true,
  });
  const files = entries
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => readFile(join(parentPath, name), 'latin1').catch(() => ''));
  return [JSON.stringify(await site.api(shop).services()), ...(await Promise.all(files))].join();
}

test('values/own-rows-only: each shop gets its own key, and a new key restarts only that shop', async () => {
  await apply(
    ['Site', 'ulm', { values: { IBAN: 'iban-of-ulm' } }],
    ['Site', 'graz', { values: { IBAN: 'iban-of-graz' } }],
    ['Secret', 'payment', { data: { KEY: 'key-default' } }],
    keyOfUlm('key-ulm-1'),
  );
  await site.apply('root', 'pos', {
    replicas: 'per-site',
    command: [process.execPath, '-e', TILL],
    env: { SHOP: `\${site.name}`, IBAN: `\${site.values.IBAN}` },
    secrets: [{ name: 'payment' }],
    ports: [{}],
    resources: { cpu: 0.1, memory: '128Mi' },
  });
  expect(await tillWith('ulm', 'key-ulm-1')).toMatchObject({ SHOP: 'ulm', IBAN: 'iban-of-ulm' });
  const graz = await tillWith('graz', 'key-default');
  expect(graz).toMatchObject({ SHOP: 'graz', IBAN: 'iban-of-graz' });

  await apply(keyOfUlm('key-ulm-2'));
  await tillWith('ulm', 'key-ulm-2');
  const isDone = async () => (await site.api('root').service('pos')).phase === 'RUNNING';
  await site.until('the rollout has finished', isDone, BOUND_MS);
  expect(await tillWith('graz', 'key-default')).toEqual(graz);

  // A site stores secrets sealed, so count its sealed secrets by their digests.
  const [atGraz, atUlm] = [await knownAt('graz'), await knownAt('ulm')];
  const digestsIn = (text: string) => [...new Set(text.match(/(?<="digest":")[\w+/=-]+(?=")/g))];
  expect(digestsIn(atGraz)).toHaveLength(1);
  expect(digestsIn(atUlm)).toHaveLength(2);
  expect(atUlm).not.toContain(digestsIn(atGraz)[0]);
  expect(atGraz.match(/iban-of-ulm|key-ulm|payment-ulm/g)).toBeNull();
  expect(atGraz).toContain('iban-of-graz');

  const { stdout } = await site.cli('--context', 'root', 'describe', 'site', 'ulm');
  expect(stdout).toMatch(/IBAN +iban-of-ulm +site\/ulm/);
  expect(stdout).toMatch(/payment +secret\/payment-ulm/);
  expect(stdout).not.toContain('key-ulm');
}, 300_000);

/**
 * examples/shops.yaml and the README's Compose file run at two one-box shops, with Debian's
 * Postgres for both images.
 */
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { succeeds } from '../../rig/image-site.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';
import { root } from '../../tidy/source-files.ts';

const BOUND_MS = 180_000;
const SHOPS = ['graz', 'ulm'];
const TILL_IMAGE = 'registry.example.com/till:1.4';

let network: Network;
let fleet: Deployment;
let manifest: string;

beforeAll(async () => {
  const text = await readFile(join(root, 'examples/shops.yaml'), 'utf8');
  // The till's image would start a second database.
  manifest = text.replace(TILL_IMAGE, `${TILL_IMAGE}\n  command: [httpd, -f, -p, "8080"]`);
  network = await Network.open();
  fleet = await startDeployment({
    network,
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'root' ? [] : ['--containers', 'builtin']),
  });
  const { archive } = await buildPostgresImage();
  for (const image of ['postgres:16', TILL_IMAGE])
    await succeeds(fleet.cli('--context', 'root', 'image', 'push', image, '--archive', archive));
}, 300_000);

afterAll(async () => {
  await fleet?.abandon();
  await network?.close();
});

const apply = (text: string) =>
  fleet.cliWithInput(text, '--context', 'root', 'apply', '-f', '-', '--wait');

/** Runs the command on another machine of the shops' network, and returns its output. */
async function runOnLan(...command: string[]): Promise<string> {
  const [program = '', ...words] = [...must(fleet.root.place, 'a host').command, ...command];
  return (await promisify(execFile)(program, words)).stdout;
}

/** Runs the query from the shop's till, with the till's own settings. */
function query(shop: string, sql: string): Promise<string> {
  const script = `PGPASSWORD=$POSTGRES_PASSWORD psql -h db -U postgres -qAtc "${sql}"`;
  const ask = () =>
    succeeds(fleet.cli('--context', shop, 'exec', 'till', '--', 'sh', '-c', script));
  return fleet.until(`the database in ${shop} responds`, ask, BOUND_MS);
}

test('each shop has its own database, also one that joins later', {
  timeout: 600_000,
}, async () => {
  await fleet.addOrchestrator('ulm', 'root', true);
  await succeeds(apply(manifest));
  await fleet.addOrchestrator('graz', 'root', true);
  for (const shop of SHOPS) await query(shop, "create table sales as select '$SHOP' as shop");
  for (const shop of SHOPS) {
    expect(await query(shop, 'select shop from sales')).toBe(`${shop}\n`);
    const url = `http://${fleet.node(shop).place?.address}:8080/etc/passwd`;
    expect(await runOnLan('busybox', 'wget', '-qO-', url)).toContain('postgres');
  }
});

test('another machine cannot connect to the database', async () => {
  const [db] = await fleet.running('ulm', 'db', 1);
  const port = String(must(db?.endpoints[0], 'an endpoint').port);
  const address = must(fleet.node('ulm').place, 'a host').address;
  await expect(runOnLan('pg_isready', '-h', address, '-p', port)).rejects.toMatchObject({
    stdout: expect.stringContaining('no response'),
  });
});

test.each([
  ['name: data,', 'name: date,', 'the data stays in db/data'],
  ['postgresql/data', 'postgresql', 'would no longer have the volume db/data'],
  ['replicas: per-site', '', 'db would stop at graz, ulm. It would run 1 in total'],
  ['service: db', 'service: bd', 'the service bd, which does not exist'],
])('replacing "%s" with "%s" is refused without a confirmation', async (before, after, fact) => {
  const { exitCode, stderr } = await apply(manifest.replace(before, after));
  expect(stderr).toContain(fact);
  expect(exitCode).not.toBe(0);
  for (const shop of SHOPS) expect(await query(shop, 'select shop from sales')).toBe(`${shop}\n`);
});

test("the README's Compose file gives each shop a till and a database", {
  timeout: 600_000,
}, async () => {
  const [, text = ''] =
    /```yaml\n([^`]*)```/.exec(await readFile(join(root, 'README.md'), 'utf8')) ?? [];
  const file = join(fleet.directory, 'compose.yaml');
  const runnable = text.replace(TILL_IMAGE, `${TILL_IMAGE}\n    command: httpd -f -p 8080`);
  // The till of the manifest has the port 8080.
  await writeFile(file, runnable.replace('8080:', '8081:'));
  await succeeds(fleet.cli('--context', 'root', 'apply', '-f', file, '--per-site', '--wait'));
  for (const shop of SHOPS) {
    const psql = ['psql', '-U', 'postgres', '-qAtc', 'select 6 * 7'];
    const ask = () => succeeds(fleet.cli('--context', shop, 'exec', 'shop/till', '--', ...psql));
    expect(await fleet.until(`the database in ${shop} responds`, ask, BOUND_MS)).toBe('42\n');
    const url = `http://${fleet.node(shop).place?.address}:8081/etc/passwd`;
    expect(await runOnLan('busybox', 'wget', '-qO-', url)).toContain('postgres');
  }
});

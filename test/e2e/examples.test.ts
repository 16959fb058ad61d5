/** Runs what the documentation shows: the shop of examples/, and a service that calls another. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';

const CHECKOUT = join(import.meta.dirname, '../..');

let site: Deployment;
beforeAll(async () => {
  const flags = (name: string) => (name === 'garching-1' ? ['--label', 'shop=yes'] : []);
  site = await startDeployment({ clusters: { garching: 1 }, flags });
});
afterAll(() => site?.close());

async function apply(...files: readonly string[]): Promise<void> {
  const named = files.flatMap((file) => ['-f', file]);
  const run = await site.cli('--context', 'root', 'apply', ...named, '--wait');
  expect(run).toMatchObject({ exitCode: 0 });
}

test('the shop answers at its site, with the settings of the site', async () => {
  let text = await readFile(join(CHECKOUT, 'examples/shop.yaml'), 'utf8');
  const port = await freePort();
  // Other programs of this machine may use the ports of the example.
  for (const [written, free] of [
    ['18080', port],
    ['18081', await freePort()],
    ['16379', await freePort()],
  ] as const)
    text = text.replaceAll(written, String(free));
  const file = join(site.directory, 'shop.yaml');
  await writeFile(file, text);
  await apply(file);
  const ask = async () => (await fetch(`http://127.0.0.1:${port}`)).text();
  const order = (number: number) =>
    `Welcome to the shop at garching, served by garching-1. You have order ${number}.\n`;
  expect([await ask(), await ask()]).toEqual([order(1), order(2)]);
});

test('a service finds the copies of another one through the API and calls one', async () => {
  const manifest = parse(await readFile(join(CHECKOUT, 'examples/caller.yaml'), 'utf8'));
  const { server, caPem } = await site.target('root');
  const { token } = await site.api('root').createToken({ role: 'viewer' });
  manifest.spec.env = { EDGE_API: server, EDGE_TOKEN: token, EDGE_CA: caPem };
  const file = join(site.directory, 'caller.yaml');
  await writeFile(file, stringify(manifest));
  await apply(join(CHECKOUT, 'examples/web.yaml'), file);
  await site.until(
    'the caller has an answer',
    async () =>
      /Hello from web-\d/.test((await site.cli('--context', 'root', 'logs', 'caller')).stdout),
    20_000,
  );
});

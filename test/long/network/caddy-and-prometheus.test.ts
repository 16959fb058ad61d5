/** Debian's Caddy and Prometheus, set up as the documentation shows, reach a service at a site. */
import { spawn } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';

const CHECKOUT = join(import.meta.dirname, '../../..');

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ nodes: 1, clusters: { garching: 1 } });
});
afterAll(() => site?.close());

const tendril = (...words: string[]) => site.cli('--context', 'root', ...words);

async function write(name: string, text: string): Promise<string> {
  await writeFile(join(site.directory, name), text);
  return join(site.directory, name);
}

test('the proxy of examples/ passes requests on to another site', async () => {
  const port = await freePort();
  const example = (name: string) => readFile(join(CHECKOUT, 'examples', name), 'utf8');
  await write('proxy.yaml', (await example('proxy.yaml')).replaceAll('18088', String(port)));
  await write(
    'web.yaml',
    (await example('web.yaml')).replace('policy: spread', 'cluster: garching'),
  );
  expect(await tendril('node', 'label', 'root-1', 'proxy=yes')).toMatchObject({ exitCode: 0 });
  const applied = await tendril('apply', '-f', 'web.yaml', '-f', 'proxy.yaml', '--wait');
  expect(applied).toMatchObject({ exitCode: 0 });
  const get = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  expect(await get('/hello/')).toMatch(/^Hello from web-/);
  expect(await get('/')).toContain('Nothing is here');
});

test('Prometheus finds a service and reads its metrics through the root', async () => {
  const program = `require('node:http').createServer((_, answer) => answer.end('orders_total 7\\n')).listen(process.env.PORT)`;
  await site.apply('root', 'till', {
    command: [process.execPath, '-e', program],
    ports: [{ name: 'metrics', protocol: 'tcp', reach: 'services' }],
    placement: { cluster: 'garching' },
    resources: { cpu: 0.1, memory: '128Mi' },
  });
  await site.running('root', 'till', 1);
  const { caPem, server } = await site.target('root');
  await write('tendril-token', await site.token('root', 'viewer'));
  await write('tendril-ca.pem', caPem ?? '');
  const page = await readFile(join(CHECKOUT, 'docs/how-to/alerts.md'), 'utf8');
  const [, shown = ''] = /```yaml\n(scrape_configs:[^`]*)```/.exec(page) ?? [];
  const config = shown
    .replace('https://HOST:7443', server)
    .replaceAll('/etc/prometheus', site.directory);
  const file = await write('prometheus.yml', `global: { scrape_interval: 1s }\n${config}`);
  const address = `127.0.0.1:${await freePort()}`;
  const flags = [`--config.file=${file}`, `--web.listen-address=${address}`];
  const storage = `--storage.tsdb.path=${join(site.directory, 'series')}`;
  const prometheus = spawn('prometheus', [...flags, storage], { stdio: 'ignore' });
  onTestFinished(() => void prometheus.kill('SIGKILL'));
  const query = async () =>
    (await fetch(`http://${address}/api/v1/query?query=orders_total`)).text();
  const hasValue = async () => /"service":"till".*,"7"\]/.test(await query().catch(() => ''));
  await site.until('Prometheus has the value', hasValue, 30_000);
});
